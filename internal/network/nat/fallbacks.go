package nat

import "strings"

// Fallbacks returns why weir relays connections that the kernel should forward, apart from FirewallProblem. It is safe
// on any goroutine.
func (f *Forwarder) Fallbacks() []string {
	if all := f.fallbacks.Load(); all != nil {
		return *all
	}
	return nil
}

func (f *Forwarder) publishFallbacks() {
	var all []string
	for _, p := range f.hostProblems {
		all = append(all, p.Text)
	}
	if f.loadError != "" {
		all = append(all, f.loadError)
	}
	f.fallbacks.Store(&all)
}

// firstLine shortens the error of a batch, which has a line for each of its messages.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
