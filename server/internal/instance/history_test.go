package instance

import "testing"

func TestInstancesFindTheirHistory(t *testing.T) {
	for _, named := range []bool{true, false} {
		root := t.TempDir()
		open := func(origin, listen, admin string, belongs bool) *History {
			id := Identity{Origin: []string{origin}, Listen: []string{listen}, Admin: admin}
			return Options{Identity: id, Root: root, Named: named}.OpenHistory(func(string) bool { return belongs })
		}
		first := open("a.yaml", ":80", ":9901", true)
		first.Release()
		if (first.Dir == root) != named {
			t.Errorf("named %t: the first history is in %s", named, first.Dir)
		}
		for _, tt := range []struct {
			name, origin, listen, admin string
			belongs, same               bool
		}{
			{"another instance", "b.yaml", ":81", ":9902", true, false},
			{"the same template", "a.yaml", ":82", ":9903", true, false},
			{"other files on the same port", "c.yaml", ":80", ":9901", false, false},
			{"a restart", "a.yaml", ":80", ":9901", false, true},
			{"another admin address", "a.yaml", ":80", ":9904", true, true},
			{"another port", "a.yaml", ":83", ":9904", true, true},
			{"moved files", "d.yaml", ":83", ":9904", true, true},
		} {
			h := open(tt.origin, tt.listen, tt.admin, tt.belongs)
			h.Release()
			if (h.Dir == first.Dir) != tt.same {
				t.Errorf("named %t, %s: got %s, and the first instance has %s", named, tt.name, h.Dir, first.Dir)
			}
		}
	}
}
