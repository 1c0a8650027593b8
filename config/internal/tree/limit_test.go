package tree

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// limitOf returns the limit that stops f.
func limitOf(f func()) (limit any) {
	defer func() { limit = recover() }()
	f()
	return nil
}

func TestTemplateEndsInTime(t *testing.T) {
	r := &rendering{marks: make([]mark, 1), budget: budget{end: time.Now().Add(-time.Second)}}
	hello := r.guard("hello", templateFuncs()["hello"]).(func() string)
	for name, f := range map[string]func(){"a step": func() { _, _ = r.step(0) }, "a call": func() { hello() }} {
		if got := limitOf(f); got != limitError("longer than 30s") {
			t.Errorf("%s ends with %v", name, got)
		}
	}
}

// refusal returns the only problem of a document, and fails if parsing it allocates more than most bytes.
func refusal(t *testing.T, name, document string, most uint64) string {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, problems := Parse(name, []byte(document), keepKeys)
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > most {
		t.Errorf("%d MiB were allocated", n>>20)
	}
	if len(problems) != 1 || problems[0].File != name {
		t.Fatalf("the problems are %.300v", problems)
	}
	return problems[0].Message
}

func TestTemplateBombs(t *testing.T) {
	t.Setenv("WEIRTEST_LONG", strings.Repeat("x", 10000))
	const (
		text   = `{{ $s := repeat 10000 "x" }}`
		mega   = `{{ $s := repeat 1000000 "xx" }}`
		cycle  = `{{ $d := dict }}{{ $_ := set $d "d" $d }}`
		shared = text + `{{ $l := list $s }}{{ range 50 }}{{ $l = list $l $l }}{{ end }}`
		short  = limitError("the input of a regular expression, a version or a key is longer than 64 KiB")
	)
	for document, want := range map[string]limitError{
		`{{ repeat 100000 (repeat 100000 "x") }}`:                                             errValueSize,
		text + `{{ range 60 }}{{ $s = cat $s $s }}{{ end }}`:                                  errValueSize,
		text + `{{ range 60 }}{{ $s = print $s $s }}{{ end }}`:                                errValueSize,
		text + `{{ range 60 }}{{ $s = printf "%s%s" $s $s }}{{ end }}`:                        errValueSize,
		text + `{{ range 60 }}{{ $s = html $s $s }}{{ end }}`:                                 errValueSize,
		text + `{{ replace "x" $s $s }}`:                                                      errValueSize,
		text + `{{ replace "" $s $s }}`:                                                       errValueSize,
		text + `{{ join $s (until 10000) }}`:                                                  errValueSize,
		text + `{{ wrapWith 1 $s $s }}`:                                                       errValueSize,
		text + `{{ regexReplaceAll "" $s $s }}`:                                               errValueSize,
		text + `{{ printf (repeat 10000 "%[1]s") $s }}`:                                       errValueSize,
		`{{ printf "%999999d" (until 1000) }}`:                                                errValueSize,
		`{{ printf "%*d" 999999 (until 1000) }}`:                                              errValueSize,
		`{{ indent 100000 (repeat 100000 "\n") }}`:                                            errValueSize,
		`{{ expandenv (repeat 100000 "$WEIRTEST_LONG") }}`:                                    errValueSize,
		mega + `{{ splitList "" $s }}`:                                                        errValueSize,
		mega + `{{ split $s "" }}`:                                                            errValueSize,
		mega + `{{ splitn "" -1 $s }}`:                                                        errValueSize,
		`{{ fromJson (print "[" (repeat 500000 "{},") "1]") }}`:                               errValueSize,
		`{{ $l := until 100 }}{{ concat` + strings.Repeat(" $l", 20000) + ` }}`:               errValueSize,
		shared + `{{ $l }}`:                                                                   errValueSize,
		shared + `{{ toJson $l }}`:                                                            errValueSize,
		shared + `{{ dict $l 1 }}`:                                                            errValueSize,
		shared + `{{ deepEqual $l $l }}`:                                                      errValueSize,
		cycle + `{{ $d }}`:                                                                    errValueDepth,
		cycle + `{{ $d | quote }}`:                                                            errValueDepth,
		cycle + `{{ deepCopy $d }}`:                                                           errValueDepth,
		cycle + `{{ merge $d $d }}`:                                                           errValueDepth,
		cycle + `{{ add $d 1 }}`:                                                              errValueDepth,
		cycle + `{{ if eq $d $d }}{{ end }}`:                                                  errValueDepth,
		cycle + `{{ with (list ($d | ne $d.d)) }}{{ end }}`:                                   errValueDepth,
		`{{ $l := list }}{{ range 1000 }}{{ $l = list $l }}{{ end }}{{ $l }}`:                 errValueDepth,
		`{{ uniq (until 100000) }}`:                                                           errWork,
		text + `{{ regexMatch (repeat 50 "x{1000}") $s }}`:                                    errWork,
		`{{ mulf` + strings.Repeat(" 1e300", 5000) + ` }}`:                                    errWork,
		mega + `{{ regexFindAll "" $s -1 }}`:                                                  short,
		`{{ define "a" }}{{ range 1 }}{{ template "a" }}{{ end }}{{ end }}{{ template "a" }}`: errDepth,
		strings.Repeat("{{if 1}}", 1001) + strings.Repeat("{{end}}", 1001):                    errDepth,
		strings.Repeat(`{{if "}}{{end}}"}}`, 200000):                                          errDepth,
		"{{if 0}}" + strings.Repeat("{{else if $end}}", 100000):                               errDepth,
		strings.Repeat("{{1}}", 300001):                                                       errCode,
	} {
		t.Run(fmt.Sprintf("%.50s", document[max(len(document)-50, 0):]), func(t *testing.T) {
			if got := refusal(t, "x.yaml", document, 200<<20); got != "the template cannot be rendered: "+string(want) {
				t.Error(got)
			}
		})
	}
}

// Each of these values is small enough, but the template could keep them all.
func TestCreatedValuesAddUp(t *testing.T) {
	for _, document := range []string{`{{ $_ := repeat 1000 "x" }}`, `{{ $_ := ($t.Format "2006") }}`, `{{ $_ := "2006" | $t.Format }}`} {
		r, _, err := render("file", []byte(`{{ $t := .Time }}{{ range 10 }}`+document+`{{ end }}`), struct{ Time time.Time }{})
		if err != nil || (r.created != 10*1000 && r.created != 10*4) {
			t.Errorf("%s creates %d bytes, %v", document, r.created, err)
		}
	}
	b := budget{created: maxCreated}
	if got := limitOf(func() { b.create(1) }); got != errCreated {
		t.Error(got)
	}
}

func TestGuardedFunctionsKeepTheirResults(t *testing.T) {
	for document, want := range map[string]string{
		`{{ $d := dict }}{{ range 5000 }}{{ $_ := set $d (toString .) (list . "a") }}{{ end }}{{ len $d }}`:           "5000",
		strings.Repeat("{{if 0}}{{else if 0}}{{else}}{{end}}", 2000):                                                  "",
		`{{ $l := list }}{{ range 500 }}{{ $l = append $l . }}{{ end }}{{ last $l }}`:                                 "499",
		`{{ toJson (merge (dict "a" (dict "b" 1)) (dict "a" (dict "b" 2 "c" 3))) }}`:                                  `{"a":{"b":1,"c":3}}`,
		`{{ $a := dict "b" 1 }}{{ $_ := mergeOverwrite $a (dict "b" 2) }}{{ $a.b }}`:                                  "2",
		`{{ $x := dict "z" 1 }}{{ toJson (merge (dict "a" $x "b" $x) (dict "a" (dict "k" $x) "b" $x)) }}`:             `{"a":{"k":{"z":1},"z":1},"b":{"k":{"z":1},"z":1}}`,
		`{{ printf "%03d%% %[2]s %v" 7 "a" nil }} {{ (dict).missing }} {{ print }}`:                                   "007% a <nil> <no value> ",
		`{{ eq (dict).missing nil }} {{ 1 | eq 2 1 }} {{ ne (add 1 1) 2 }}`:                                           "true false false",
		`{{ (toDate "2006" "2020").Format "06" }} {{ (semver "1.2.3").Minor }}`:                                       "20 2",
		`{{ regexReplaceAll "(a+)" "caat" "<$1>" }} {{/* " }} */}}{{ js "<" }} {{ '"' }} {{ upper ` + "`}}a`" + ` }}`: `c<aa>t \u003C 34 }}A`,
	} {
		if got, err := Render("test", document, nil); err != nil || got != want {
			t.Errorf("%s gives %q, %v; want %q", document, got, err, want)
		}
	}
}

// predict reads the arguments of a function by their position and type.
func TestPredictFitsEveryFunction(t *testing.T) {
	for name, function := range templateFuncs() {
		typ := reflect.TypeOf(function)
		var args []reflect.Value
		for i := range typ.NumIn() {
			if !typ.IsVariadic() || i < typ.NumIn()-1 {
				args = append(args, reflect.Zero(typ.In(i)))
			}
		}
		if cause := limitOf(func() { new(budget).predict(name, args, 0) }); cause != nil {
			t.Errorf("%s: %v", name, cause)
		}
	}
}

func TestDocumentBombs(t *testing.T) {
	list := func(item string, n int) string { return "[" + strings.Repeat(item+", ", n) + "1]\n" }
	merges := "a0: &a0 {k: v}\n"
	for i := range 70 {
		merges += fmt.Sprintf("a%d: &a%[1]d {<<: [*a%d, *a%[2]d]}\n", i+1, i)
	}
	const values = "more than 2 million lines and values: split the document"
	for _, tt := range []struct{ name, file, document, want string }{
		{"a long dotted key", "x.toml", strings.Repeat("a.", maxValues+1) + "a = 1", "more than 2 million dots: split the document"},
		{"a deep dotted key", "x.toml", strings.Repeat("a.", 200000) + "a = 1", "nested too deeply"},
		{"long text", "x.yaml", "a: &a " + strings.Repeat("x", 100000) + "\nb: " + list("*a", 10000), "aliases repeat more than 32 MiB of text"},
		{"long keys", "x.yaml", "a: &a {" + strings.Repeat("x", 1000) + ": 1}\nb: " + list("*a", 40000), "aliases repeat more than 32 MiB of text"},
		{"many values", "x.yaml", "a: &a " + list("1", 2000) + "b: " + list("*a", 2000) + "#" + strings.Repeat(" ", 200000), "aliases repeat more than 2 million values"},
		{"merge keys", "x.yaml", merges, "aliases repeat more than 100,000 values, plus 10 for each byte of the document"},
		{"a list in itself", "x.yaml", "a: &a [*a, *a]", "the alias *a is inside its own anchor"},
		{"a map merged into itself", "x.yaml", "a: &a {<<: *a}", "the alias *a is inside its own anchor"},
		{"short values", "x.json", `{"a": ` + list("1", maxValues) + "}", values},
		{"short values from a template", "x.yaml", `a: [{{ repeat 1000000 "1,2,3," }}]`, values + ", in the output of the template"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := refusal(t, tt.file, tt.document, 100<<20); got != tt.want {
				t.Error(got)
			}
		})
	}
}

// Building the tree would take too long for a test, so this checks only that the limits allow it.
func TestAnchorSharedBy50000Services(t *testing.T) {
	anchor := "a: &a\n"
	for i := range 39 {
		anchor += fmt.Sprintf("  setting%d: 1000ms\n", i)
	}
	var root yaml.Node
	data := []byte(anchor + "b: [" + strings.Repeat("*a, ", 50000) + "]")
	if err := yaml.Unmarshal(data, &root); err != nil {
		t.Fatal(err)
	}
	if p := newParser("x.yaml", data, nil); !p.checkAliases(root.Content[0]) {
		t.Error(p.problems)
	}
}

func TestPositionsInLongLines(t *testing.T) {
	text := "a\n" + strings.Repeat("aé€😀", 100) + "\nb"
	p, line, col := newParser("x", []byte(text), nil), 1, 1
	for offset, r := range text {
		if pos := p.locate(offset); pos.Line != line || pos.Col != col || p.offset(line, col) != offset {
			t.Fatalf("offset %d is %v, and %d:%d is %d", offset, pos, line, col, p.offset(line, col))
		}
		col++
		if r == '\n' {
			line, col = line+1, 1
		}
	}
}
