package route

import (
	"testing"

	"github.com/weirlb/weir/internal/rule"
)

// TestReplaceValues checks that only a change of values shares the index, and that the old table stays as it was.
func TestReplaceValues(t *testing.T) {
	route := func(name, host string, value int) *Route[int] {
		e, _ := rule.Parse("Host(`" + host + "`)")
		return &Route[int]{Name: name, Rule: e, Value: value}
	}
	values := func(table *Table[int]) (all [2]int) {
		for i, host := range []string{"a.test", "b.test"} {
			if r, ok := table.Match(&Request{Host: []byte(host), Path: []byte("/")}); ok {
				all[i] = r.Value
			}
		}
		return all
	}
	old, err := NewTable([]*Route[int]{route("a", "a.test", 1), route("b", "b.test", 2)})
	if err != nil {
		t.Fatal(err)
	}
	secure := route("a", "a.test", 3)
	secure.TLS = true
	for name, c := range map[string]struct {
		names  []string
		route  *Route[int]
		want   [2]int
		shares bool
	}{
		"value":          {[]string{"a"}, route("a", "a.test", 3), [2]int{3, 2}, true},
		"unknown name":   {[]string{"a", "c"}, route("a", "a.test", 3), [2]int{3, 2}, true},
		"with a removal": {[]string{"a", "b"}, route("a", "a.test", 3), [2]int{3, 0}, false},
		"rule":           {[]string{"a"}, route("a", "b.test", 3), [2]int{0, 3}, false},
		"TLS":            {[]string{"a"}, secure, [2]int{0, 2}, false},
	} {
		next, err := old.Replace(c.names, []*Route[int]{c.route})
		if err != nil {
			t.Fatal(name, err)
		}
		shares := next.plain.exact["a.test"] == old.plain.exact["a.test"]
		if values(next) != c.want || shares != c.shares || values(old) != [2]int{1, 2} {
			t.Errorf("%s: the values are %v, the old values %v, and shares is %t", name, values(next), values(old), shares)
		}
	}
	if _, err := old.Replace([]string{"a"}, []*Route[int]{route("a", "a.test", 3), route("a", "a.test", 4)}); err == nil {
		t.Error("two routes with one name are accepted")
	}
}
