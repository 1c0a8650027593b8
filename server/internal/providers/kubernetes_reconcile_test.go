package providers

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/random"
)

// TestReconciledUpdate checks that reconciling only the linked objects gives the same as reconciling all.
func TestReconciledUpdate(t *testing.T) {
	m, objects, r, affected := objectMaker{Rand: random.New(t)}, make(map[string]*config.Provided), newReconciled(nil), 0
	host := func() string {
		return fmt.Sprintf("Host(`%s.test`)", m.pick("a", "b", "c", "d", "e", "x.a", "*", "*.a"))
	}
	for step := range 3000 {
		provider := m.pick("kubernetescrd", "kubernetesingress").(string)
		hosts := m.pick(host(), host(), host(), "("+host()+" || "+host()+")", "Method(`GET`)")
		router := fields{"rule": fmt.Sprintf("%s && PathPrefix(`%s`)", hosts, m.pick("/", "/a", "/a/b")), "service": "s"}
		if provider == "kubernetesingress" {
			router["priority"] = fmt.Sprint((1 + m.IntN(9)) << 20)
		}
		if m.IntN(2) == 0 {
			router["middlewares"] = []any{"a-m@kubernetescrd"}
		}
		o := &config.Provided{Path: "http.routers." + m.name("a/r", 5, provider), Value: router}
		if m.IntN(8) == 0 {
			o = &config.Provided{Path: fmt.Sprintf("http.middlewares.%s@kubernetescrd", m.pick("a-m", "a_m")), Value: fields{}}
		}
		objects[o.Path] = o
		if m.IntN(3) == 0 {
			delete(objects, o.Path)
		}
		next, changes := r.update(sortedObjects(objects))
		if wrong := changesOf(reconcile(next.emitted), next.objects); len(wrong) > 0 {
			t.Fatalf("step %d: after a change of %s, got %v, want %v", step, o.Path, wrong[0].now, wrong[0].old)
		}
		if want := changesOf(r.objects, next.objects); !slices.Equal(changes, want) {
			t.Fatalf("step %d: the changes are %v, want %v", step, changes, want)
		}
		r = next
		if len(changes) > 1 {
			affected++
		}
	}
	if affected < 100 {
		t.Errorf("only %d changes have affected another object", affected)
	}
}
