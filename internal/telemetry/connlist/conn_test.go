package connlist

import "testing"

func TestIDs(t *testing.T) {
	for _, id := range []ID{{Kind: Connection}, {Request, 12, 1 << 63}, {Flow, 3, 7}} {
		if got, err := ParseID(id.String()); err != nil || got != id {
			t.Errorf("%v: got %v, %v", id, got, err)
		}
	}
	for _, text := range []string{"", "t", "t1", "t1-", "x1-1", "tt1-1", "t-1-1", "t01-1", "t1-1 ", "t1-ZZ", "t1-zzzzzzzzzzzzzzzzzzzz", "-", "1-1"} {
		if id, err := ParseID(text); err == nil {
			t.Errorf("%q is read as %v", text, id)
		}
	}
}
