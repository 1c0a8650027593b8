// Package migrate builds a weir configuration from the files of other load balancers. Its subpackages read these files.
//
// A reader translates each line, knows it to be needless, or reports it. If a line might restrict access and has no
// translation, the reader closes the listener or route. The server does not use these packages.
package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/weirlb/weir/config"
)

// Position identifies a directive in the input.
type Position struct {
	File    string
	Line    int
	Keyword string // without arguments, which may be secret
}

// Errorf returns an error that ends the translation.
func (p Position) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", p.File, p.Line, printable(fmt.Sprintf(format, args...)))
}

// Severity says what a finding means for clients.
type Severity string

// The severities.
const (
	Note   Severity = "note"   // the same clients reach servers that the original could have chosen
	Lost   Severity = "lost"   // other clients or servers are possible, or failures are handled worse
	Closed Severity = "closed" // clients are refused, because a restriction has no translation
)

// Finding reports a directive that has no exact translation.
type Finding struct {
	Position
	Severity Severity
	Message  string
}

func (f Finding) String() string {
	return printable(fmt.Sprintf("%s:%d: %s: %.60s: %.400s", f.File, f.Line, f.Severity, f.Keyword, f.Message))
}

// printable replaces line breaks and terminal controls.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, text)
}

// ErrUnsupported is the reason for a directive or argument about which nothing more is known.
var ErrUnsupported = errors.New("has no translation: remove it if no client depends on it")

// Translation collects a configuration and the findings about its input.
type Translation struct {
	Host Host
	Root *Map // the configuration

	findings     map[Finding]Finding // by what makes them distinct
	reported     map[Severity]int
	names        map[[2]string]int // how often a kind and name was requested
	addresses    map[string]bool
	certificates map[string]bool
	firstPairs   []*Map // the certificates of the first listener with TLS
	files, bytes int    // read so far
	work         int
	lookupTime   time.Duration // spent in CountAddresses
}

// New returns an empty translation.
func New(host Host) *Translation {
	return &Translation{
		Host:         host,
		Root:         new(Map),
		findings:     make(map[Finding]Finding),
		reported:     make(map[Severity]int),
		names:        make(map[[2]string]int),
		addresses:    make(map[string]bool),
		certificates: make(map[string]bool),
	}
}

// maxFindings limits the findings of each severity.
const maxFindings = 200

// Report records a finding. A loss ends with advice, after a colon. Repetitions are ignored, and for notes also those in other lines.
func (t *Translation) Report(severity Severity, at Position, format string, args ...any) {
	if t.reported[severity] > maxFindings {
		return
	}
	f := Finding{at, severity, fmt.Sprintf(format, args...)}
	key := f
	if severity == Note {
		key.Position = Position{Keyword: at.Keyword}
	}
	if _, repeated := t.findings[key]; repeated {
		return
	}
	t.reported[severity]++
	if t.reported[severity] > maxFindings {
		f.Message += "; further findings of this kind are not listed"
	}
	t.findings[key] = f
}

// Findings returns the findings, sorted by position.
func (t *Translation) Findings() []Finding {
	return slices.SortedFunc(maps.Values(t.findings), func(a, b Finding) int {
		if order := cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line); order != 0 {
			return order
		}
		return cmp.Compare(a.String(), b.String())
	})
}

// Losses returns the findings that affect traffic.
func (t *Translation) Losses() []Finding {
	return slices.DeleteFunc(t.Findings(), func(f Finding) bool { return f.Severity == Note })
}

const maxWork = 16 << 20

// Spend accounts for input that is processed repeatedly, in bytes. Once it returns false, YAML fails, so the caller can
// skip its work. This bounds what variables, defaults and references can make of a small file.
func (t *Translation) Spend(bytes int) bool {
	const perCall = 32
	t.work += bytes + perCall
	return t.work <= maxWork
}

// Name reserves a name for an object of a kind. It stays as close to the wish as possible.
func (t *Translation) Name(kind, wish string) string {
	wish = fmt.Sprintf("%.60s", strings.ReplaceAll(printable(cmp.Or(wish, "unnamed")), "@", "-"))
	name := wish
	for t.isTaken(kind, name) {
		t.names[[2]string{kind, wish}]++
		name = fmt.Sprintf("%s-%d", wish, t.names[[2]string{kind, wish}])
	}
	t.names[[2]string{kind, name}] = 1
	return name
}

func (t *Translation) isTaken(kind, name string) bool { return t.names[[2]string{kind, name}] > 0 }

// Define adds an object to a section such as http.routers, and returns its name. It reuses an equal object that has
// the wished name.
func (t *Translation) Define(section, wish string, object *Map) string {
	objects := t.Root.At(strings.Split(section, ".")...)
	if Equal(objects.Get(wish), object) {
		return wish
	}
	name := t.Name(section, wish)
	objects.block = true
	objects.Set(name, object)
	return name
}

// YAML returns the configuration. Comments at its top list the losses.
func (t *Translation) YAML() ([]byte, error) {
	t.Root.At("admin").Set("othersReadOnly", true)
	document := shareSettings(t.Root)
	for _, key := range slices.Concat([]string{"listen", "entryPoints", "tcp", "udp", "http"}, t.Root.keys) {
		document.Add(key, t.Root.Get(key))
	}
	var header []string
	for _, f := range t.Losses() {
		header = append(header, f.String())
	}
	text, err := encode(document, header, t.Spend)
	if err == nil && t.keepRoundRobin(text) {
		text, err = encode(document, header, t.Spend)
	}
	switch {
	case t.work > maxWork:
		return nil, errors.New("the input is too complex: convert it in several parts")
	case len(t.addresses) == 0 && t.Root.Get("cluster") == nil:
		return nil, errors.New("the input has no listener or virtual IP that can be translated")
	}
	return text, err
}

// keepRoundRobin writes the strategy of the services that use round robin in the input, but would default to hrw in
// the output. It reports whether there are any.
func (t *Translation) keepRoundRobin(output []byte) (changed bool) {
	if len(t.Root.children("listen"))+len(t.Root.children("tcp", "services")) == 0 {
		return false
	}
	cfg, err := config.Parse("output.yaml", output)
	if err != nil { // the command reports it
		return false
	}
	for name, s := range cfg.TCP.Services {
		if !cfg.DefaultsToHRW(name, false) {
			continue
		}
		if h := s.LoadBalancer.HealthCheck; h != nil && h.Role == "primary" { // it has one server in use
			continue
		}
		changed = true
		if short, ok := t.Root.Get("listen").(*Map); ok && short.Get(name) != nil {
			short.At(name).Set("strategy", "wrr")
		} else {
			t.Root.At("tcp", "services", name, "loadBalancer").Set("strategy", "wrr")
		}
	}
	return changed
}
