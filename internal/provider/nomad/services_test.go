package nomad

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// follow calls Follow, whose answers it describes: the names and addresses of the objects, or the error. Only changes cause another answer.
func follow(t *testing.T, n *weirtest.Nomad, change func(*Options)) <-chan string {
	o := Options{
		API: longpoll.Options{Address: "http://" + n.Address, Pace: 10 * time.Millisecond}, Tags: provider.Tags{Provider: "nomad", Prefix: "traefik"},
		Every: time.Hour, Watch: true, subscribeTimeout: time.Minute,
		wait: func(context.Context, time.Duration) bool { time.Sleep(10 * time.Millisecond); return false },
	}
	if change != nil {
		change(&o)
	}
	ctx, cancel := context.WithCancel(t.Context())
	answers, ended := make(chan string), make(chan struct{})
	go func() {
		defer close(ended)
		Follow(ctx, o, func(all []provider.Object, err error) {
			select {
			case answers <- describe(all, err):
			case <-ctx.Done():
			}
		})
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return answers
}

func describe(all []provider.Object, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	var lines []string
	for _, o := range all {
		line := o.Base
		if o.Fault != "" {
			line += " " + o.Fault
		}
		for _, n := range o.Networks {
			line += " " + n.Host
			if n.Addr.IsValid() {
				line += n.Addr.String()
			}
		}
		if len(o.Ports) == 0 {
			line += " without a port"
		}
		lines = append(lines, line)
	}
	return strings.Join(slices.Sorted(slices.Values(lines)), ", ")
}

// next waits for an answer with a text; "" = no objects.
func next(t *testing.T, answers <-chan string, want string) {
	t.Helper()
	var got string
	for late := time.After(time.Minute); ; {
		select {
		case got = <-answers:
			if got == want || (want != "" && strings.Contains(got, want)) {
				return
			}
		case <-late:
			t.Fatalf("the last answer is %q, not %q", got, want)
		}
	}
}

func TestServicesAreFollowed(t *testing.T) {
	t.Parallel()
	n := weirtest.StartNomad(t)
	restarted := make(chan struct{})
	answers := follow(t, n, func(o *Options) {
		o.wait = func(ctx context.Context, _ time.Duration) bool {
			select {
			case <-restarted:
			case <-ctx.Done():
			}
			return false
		}
	})
	next(t, answers, "")
	web := weirtest.NomadService{ID: "1", Service: "web", Address: "10.0.0.1", Port: 8080}
	canary := weirtest.NomadService{ID: "2", Service: "web", Address: "web.internal", Port: 8080, Tags: []string{"traefik.nomad.canary = true"}}
	n.Set(web)
	next(t, answers, "web 10.0.0.1")
	n.Set(web, canary, weirtest.NomadService{ID: "3", Service: "mail", Address: "10.0.0.3"}, weirtest.NomadService{ID: "4", Service: "other", Namespace: "b"})
	next(t, answers, "mail 10.0.0.3 without a port, web 10.0.0.1, web-")
	n.SetIndex(1) // a new cluster begins so
	// The instances must vanish between two connections. The old one may still have a list pending.
	next(t, answers, "the stream of /v1/event/stream has ended")
	n.Set(web)
	close(restarted)
	next(t, answers, "2 of 3 instances are missing")
}

func TestNamespaceAndToken(t *testing.T) {
	t.Parallel()
	n := weirtest.StartNomad(t)
	n.Set(weirtest.NomadService{ID: "1", Service: "web", Address: "10.0.0.1", Port: 80, Namespace: "team"})
	n.SetToken("secret")
	next(t, follow(t, n, func(o *Options) { o.Token, o.Namespace = "secret", "team" }), "web 10.0.0.1")
	next(t, follow(t, n, func(o *Options) { o.Namespace = "team" }), "the capability read-job in the namespace team")
}

func TestUnknownIsNotEmpty(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]http.HandlerFunc{
		"no leader": weirtest.Always(500, "No cluster leader"), "half an answer": weirtest.HalfAnswer, "a gateway": weirtest.Always(200, "<html>"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := weirtest.StartNomad(t)
			n.Set(weirtest.NomadService{ID: "1", Service: "web", Address: "10.0.0.1", Port: 80})
			answers := follow(t, n, func(o *Options) { o.Every = 50 * time.Millisecond })
			next(t, answers, "web 10.0.0.1")
			n.Instead("", fails)
			for failed := false; !failed; {
				answer := <-answers
				failed = strings.HasPrefix(answer, "error")
				if answer == "" {
					t.Fatal("the failure counts as a list without services")
				}
			}
			n.Instead("", nil)
			next(t, answers, "web 10.0.0.1")
		})
	}
}

// TestOnlyChangedServicesAreRead checks that a change of one service among many costs one request.
func TestOnlyChangedServicesAreRead(t *testing.T) {
	t.Parallel()
	n := weirtest.StartNomad(t)
	var many []weirtest.NomadService
	for i := range 30 {
		many = append(many, weirtest.NomadService{ID: fmt.Sprint(i), Service: fmt.Sprint("s", i), Address: "10.0.0.1", Port: 80})
	}
	n.Set(many...)
	answers := follow(t, n, nil)
	next(t, answers, "s7 10.0.0.1")
	before := len(n.Requests("/v1/service"))
	many[7].Address = "10.0.0.2"
	n.Set(many...)
	next(t, answers, "s7 10.0.0.2")
	if read := n.Requests("/v1/service")[before:]; len(read) != 1 {
		t.Errorf("read: %q", read)
	}

	// What cannot be read is read again.
	n.Instead("/v1/service/s8", weirtest.Always(500, "broken"))
	many[8].Address = "10.0.0.3"
	n.Set(many...)
	next(t, answers, "s8 the answer to /v1/service/s8 is 500: broken")
	n.Instead("/v1/service/s8", nil)
	many[9].Address = "10.0.0.4"
	n.Set(many...)
	next(t, answers, "s8 10.0.0.3, s9 10.0.0.4")

	// Without events, everything is.
	n.Silence()
	many[10].Address = "10.0.0.5"
	n.Set(many...)
	next(t, answers, "s10 10.0.0.5")
	n.Waits(1)
	before = len(n.Requests("/v1/service/"))
	many[11].Address = "10.0.0.6"
	n.Set(many...)
	next(t, answers, "s11 10.0.0.6")
	if read := n.Requests("/v1/service/")[before:]; len(read) != len(many) {
		t.Errorf("without events, read: %q", read)
	}
}
