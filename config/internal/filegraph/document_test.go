package filegraph

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weirlb/weir/config/internal/tree"
)

// checkDocuments compares a DocumentParser with tree.ParsePlain. It compares afterwards, to detect modified results.
func checkDocuments(t *testing.T, versions ...[]byte) []map[string]any {
	t.Helper()
	p := DocumentParser{Normalize: keepKeys}
	got, problems := make([]map[string]any, len(versions)), make([]tree.Problems, len(versions))
	for i, text := range versions {
		got[i], problems[i] = p.Parse(name, text)
	}
	for i, text := range versions {
		want, wantProblems := tree.ParsePlain(name, text, keepKeys)
		if !reflect.DeepEqual(got[i], want) || !reflect.DeepEqual(problems[i], wantProblems) {
			t.Fatalf("%q:\ngot  %v, %v\nwant %v, %v", versions[:i+1], got[i], problems[i], want, wantProblems)
		}
	}
	return got
}

func TestDocumentsShareUnchangedObjects(t *testing.T) {
	changed := func(path string) []byte { return []byte(strings.Replace(sites, `Path("/")`, path, 1)) }
	all := checkDocuments(t, changed("first"), changed("second"), changed("invalid\n      ["), changed("third"))
	address := func(document map[string]any) uintptr {
		return reflect.ValueOf(heading{protocol: "http", kind: "routers"}.objectsIn(document)["b"]).Pointer()
	}
	if address(all[0]) != address(all[3]) {
		t.Error("an unchanged router was parsed again")
	}
}
