package document

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/random"
)

func parseAll(text []byte) (map[string]any, error) { return config.Document("test", text) }

// checkVersions compares a parser with parseAll, and returns how many versions it has parsed only in part.
func checkVersions(t *testing.T, versions ...string) (partial int) {
	t.Helper()
	var p parser
	var last, lastWant map[string]any
	for i, version := range versions {
		partial++
		p.parse = func(text []byte) (map[string]any, error) {
			if string(text) == version {
				partial--
			}
			return parseAll(text)
		}
		got, err := p.next([]byte(version))
		want, wantErr := parseAll([]byte(version))
		if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
			t.Fatalf("%.500q:\ngot  %.50v, %v\nwant %.50v, %v", versions[:i+1], got, err, want, wantErr)
		}
		if !reflect.DeepEqual(last, lastWant) {
			t.Fatalf("%.500q: the previous result was modified", versions[:i+1])
		}
		last, lastWant = got, want
	}
	return partial
}

func TestParserEqualsFullParse(t *testing.T) {
	r, partial := random.New(t), 0
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	member := func() string {
		if r.IntN(5) > 0 {
			return fmt.Sprintf(`"%c": {"Rule":"%d,}\"","tls":null}`, 'a'+r.IntN(12), r.IntN(3))
		}
		depth := 60 + r.IntN(5)
		return pick(``, `"a":null`, `"\u0061":{}`, `"A":1e3`, `a: {x: }`, `"b":{"rule":1,"RULE":2}`, `"c":{"x":1,"x":1}`,
			"\"d\":\"\xff\"", `"e":[}`, `"address":1`, `"Address":2`, "\r\n\"f\":\r[]", `"g":{}} #`, `'h,i': 1`,
			`"j":`+strings.Repeat("[", depth)+strings.Repeat("]", depth))
	}
	for range random.Scaled(300) {
		frame := pick(`{"http":{"routers":{%s},"services":{%s}}}`, `{"entryPoints":{"web":{%s}},"x":{"y":{%s}}}`,
			`{"HTTP":{"Routers":{%s},"services":null},"tls":{"certificates":[{%s}]}}`)
		var lists [2][]string
		var versions []string
		for range 20 {
			list := &lists[r.IntN(2)]
			if *list = slices.Insert(*list, r.IntN(len(*list)+1), member()); len(*list) > 3 {
				*list = (*list)[1+r.IntN(2):]
			}
			versions = append(versions, fmt.Sprintf(frame, strings.Join(lists[0], ","), strings.Join(lists[1], ",")))
		}
		partial += checkVersions(t, versions...)
	}
	if partial < random.Scaled(1000) {
		t.Errorf("only %d versions were parsed in part", partial)
	}
}

func TestParserKeepsLimitOfValues(t *testing.T) {
	half := `"` + strings.Repeat("x,", 1_000_000) + `"`
	first := `{"http":{"routers":{"a":` + half
	both := first + `,"b":` + half + "}}}"
	if _, err := parseAll([]byte(both)); err == nil {
		t.Fatal("the limit of package config has changed")
	}
	checkVersions(t, first+"}}}", both)
}

func FuzzParser(f *testing.F) {
	f.Add(`{"http":{"routers":{"a":{},"b":{},`, `"c":{"rule":"x"}`, `"a":null`, `},"services":{"a":{}}}}`)
	f.Fuzz(func(t *testing.T, prefix, a, b, suffix string) {
		checkVersions(t, prefix+a+suffix, prefix+b+suffix, prefix+a+","+b+suffix)
	})
}
