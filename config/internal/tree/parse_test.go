package tree_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/config/internal/tree"
)

// sameConfig compares configurations without positions.
var sameConfig = cmp.Options{
	cmpopts.IgnoreUnexported(config.Config{}, config.Admin{}),
	cmp.Comparer(func(a, b netip.Prefix) bool { return a == b }),
}

// mustParse returns the configuration of a valid document.
func mustParse(t *testing.T, name, document string) *config.Config {
	t.Helper()
	cfg, err := config.Parse(name, []byte(document))
	if err != nil {
		t.Fatalf("%s:\n%v", name, err)
	}
	return cfg
}

// problemsOf returns the problems of an invalid document.
func problemsOf(t *testing.T, err error) config.Problems {
	t.Helper()
	var problems config.Problems
	if !errors.As(err, &problems) {
		t.Fatalf("error is %T (%v), want Problems", err, err)
	}
	return problems
}

func TestParseProblems(t *testing.T) {
	tests := []struct {
		name     string
		file     string // default: x.yaml
		document string
		want     []string
	}{
		{name: "empty", document: "", want: []string{`x.yaml:1:1: the document is empty`}},
		{name: "blank", document: "\n \n", want: []string{`x.yaml:1:1: the document is empty`}},
		{name: "comment only", document: "# nothing\n", want: []string{`x.yaml:1:1: the document is empty`}},
		{name: "null", document: "~\n", want: []string{`x.yaml:1:1: the document is empty`}},
		{name: "empty map", document: "{}\n", want: []string{`x.yaml:1:1: the document is empty`}},
		{name: "a list", document: "- a\n", want: []string{`x.yaml:1:1: expected a map of sections, found a list`}},
		{name: "second document", document: "log: {level: info}\n---\nlog: {level: warn}\n",
			want: []string{`x.yaml:3:1: a second YAML document starts here; only one per file is supported`}},
		{name: "duplicate key", document: "log:\n  level: info\n  level: warn\n",
			want: []string{`x.yaml:3:3: log.level: duplicate key, first given on line 2`}},
		{name: "a duplicate key hides nothing", document: "log: {level: info, level: warn, formt: text}\n", want: []string{
			`x.yaml:1:20: log.level: duplicate key, first given on line 1`,
			`x.yaml:1:33: log.formt: unknown key (did you mean "format"?)`}},
		{name: "two duplicate keys", document: "log: {level: info, level: warn}\nadmin: {}\nadmin: {}\n", want: []string{
			`x.yaml:1:20: log.level: duplicate key, first given on line 1`,
			`x.yaml:3:1: admin: duplicate key, first given on line 2`}},
		{name: "not YAML", document: "log: {level: info\n", want: []string{`x.yaml:1:1: not YAML: did not find expected ',' or '}'`}},
		{name: "unknown anchor", document: "log: *nowhere\n", want: []string{`x.yaml:1:1: not YAML: unknown anchor 'nowhere' referenced`}},
		{name: "custom tag", document: "log: {level: !secret info}\n", want: []string{`x.yaml:1:14: the tag !secret is not supported`}},
		{name: "not UTF-8", document: "log: {level: \"\xff\"}\n", want: []string{`x.yaml:1:15: not UTF-8 text: save the file as UTF-8`}},
		{name: "unknown extension", file: "x.conf", document: "log: {}", want: []string{
			`x.conf:1:1: unsupported file name: use .yaml, .yml, .toml or .json`}},
		{name: "unknown section", document: "entryPoint: {}\n", want: []string{`x.yaml:1:1: entryPoint: unknown key (did you mean "entryPoints"?)`}},
		{name: "unknown key", document: "log:\n  levle: info\n", want: []string{`x.yaml:2:3: log.levle: unknown key (did you mean "level"?)`}},
		{name: "far from every key", document: "log: {zzzzzzz: 1}\n", want: []string{`x.yaml:1:7: log.zzzzzzz: unknown key (known here: level, format, failures, path)`}},
		{name: "wrong types", document: "log: info\nadmin: [a]\nengine: {loops: many, maxConnections: \"5\"}\nentryPoints: {a: {address: 80, asDefault: maybe}}\n", want: []string{
			`x.yaml:1:6: log: expected a map, found the text "info" (write it like { level: info })`,
			`x.yaml:2:8: admin: expected a map, found a list`,
			`x.yaml:3:17: engine.loops: expected a whole number, found the text "many"`,
			`x.yaml:3:39: engine.maxConnections: expected a whole number, found the text "5" (remove the quotes)`,
			`x.yaml:4:28: entryPoints.a.address: expected text, found the number 80 (write ":80" to listen on that port)`,
			`x.yaml:4:43: entryPoints.a.asDefault: expected true or false, found the text "maybe"`}},
		{name: "nothing where something belongs", document: "tcp:\nlog:\n  level:\n", want: []string{
			`x.yaml:3:9: log.level: expected text, found nothing (give it a value, or remove the key)`}},
		{name: "bounds", document: "engine: {loops: -1, maxConnections: 99999999999999999999}\n", want: []string{
			`x.yaml:1:17: engine.loops: -1 is below the minimum of 0`,
			`x.yaml:1:37: engine.maxConnections: the number 99999999999999999999 is out of range`}},
		{name: "octal", document: "engine: {loops: 010}\n", want: []string{
			`x.yaml:1:17: engine.loops: the number 010 starts with a zero (some parsers read it as octal; remove the zero)`}},
		{name: "words", document: "log: {level: inof, format: xml}\n", want: []string{
			`x.yaml:1:14: log.level: unknown value "inof" (did you mean "info"?)`,
			`x.yaml:1:28: log.format: unknown value "xml" (one of text, json)`}},
		{name: "aliases that explode", document: explosive(), want: []string{`x.yaml:5:50: aliases repeat more than 100,000 values, plus 10 for each byte of the document`}},
		{name: "deep", document: "log: " + strings.Repeat("[", 200) + strings.Repeat("]", 200), want: []string{`x.yaml:1:70: nested too deeply`}},
		{name: "merge of a scalar", document: "log: {<<: 5}\n", want: []string{`x.yaml:1:11: << takes a map or a list of maps, found the number 5`}},

		{name: "JSON cut short", file: "x.json", document: `{"log": {"level": "info"`, want: []string{`x.json:1:25: not JSON: the document ends too early`}},
		{name: "JSON with a comma", file: "x.json", document: "{\n\t\"log\": {},\n}", want: []string{`x.json:2:11: JSON has no comma after the last value: remove this comma`}},
		{name: "JSON twice", file: "x.json", document: "{\"log\": {}}\n{}", want: []string{`x.json:2:1: something follows the document`}},
		{name: "JSON duplicate key", file: "x.json", document: "{\"log\": {},\n \"log\": {}}", want: []string{`x.json:2:2: log: duplicate key, first given on line 1`}},
		{name: "JSON unknown key", file: "x.json", document: "{\n\t\"log\": {\"levle\": \"info\", \"format\": 5}\n}", want: []string{
			`x.json:2:10: log.levle: unknown key (did you mean "level"?)`,
			`x.json:2:37: log.format: expected text, found the number 5 (put it in quotes)`}},

		{name: "TOML broken", file: "x.toml", document: "[log]\nlevel = \n", want: []string{`x.toml:2:9: not TOML: unexpected character U+000A at start of value`}},
		{name: "TOML duplicate key", file: "x.toml", document: "[log]\nlevel = \"info\"\nlevel = \"warn\"\n", want: []string{`x.toml:3:1: not TOML: key level is already defined`}},
		{name: "TOML unknown key", file: "x.toml", document: "[log]\nlevle = \"info\"\n\n[[tls.certificates]]\ncertFile = 5\nkeyFile = \"k\"\n", want: []string{
			`x.toml:2:1: log.levle: unknown key (did you mean "level"?)`,
			`x.toml:5:12: tls.certificates[0].certFile: expected text, found the number 5 (put it in quotes)`}},
		{name: "TOML date", file: "x.toml", document: "log.level = 1979-05-27\n", want: []string{`x.toml:1:13: log.level: expected text, found the date 1979-05-27 (put it in quotes)`}},
		{name: "TOML deep", file: "x.toml", document: "a = " + strings.Repeat("[", 20_000), want: []string{`x.toml:1:1: nested too deeply`}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.file == "" {
				tt.file = "x.yaml"
			}
			cfg, err := config.Parse(tt.file, []byte(tt.document))
			if cfg != nil {
				t.Error("a configuration was returned with the error")
			}
			var got []string
			for _, p := range problemsOf(t, err) {
				got = append(got, p.Error())
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

// explosive returns a document that would expand to a billion values.
func explosive() string {
	var b strings.Builder
	b.WriteString("log: &a0 [x, x, x, x, x, x, x, x, x, x]\n")
	for i := range 9 {
		b.WriteString(strings.NewReplacer("N", string(rune('1'+i)), "P", string(rune('0'+i))).
			Replace("kN: &aN [*aP, *aP, *aP, *aP, *aP, *aP, *aP, *aP, *aP, *aP]\n"))
	}
	return b.String()
}

func TestFormatsAreEquivalent(t *testing.T) {
	want := mustParse(t, "a.yaml", `
log: {level: warn}
entryPoints:
  "db.Example/1": {address: ":5432", asDefault: true, maxConnections: 1_000}
tcp:
  routers:
    R: {rule: 'HostSNI("*")', service: S, tls: {}}
  services:
    S:
      loadBalancer:
        servers: [{address: "10.0.0.1:1"}, {address: "10.0.0.2:1", weight: 0}]
        slowStart: 7
tls:
  certificates: [{certFile: c, keyFile: k}]
`)
	same := map[string]string{
		"b.json": "\xef\xbb\xbf" + `{
	"log": {"level": "warn"},
	"entryPoints": {"db.Example\/1": {"address": ":5432", "asDefault": true, "maxConnections": 1000}},
	"tcp": {
		"routers": {"R": {"rule": "HostSNI(\"*\")", "service": "S", "tls": {}}},
		"services": {"S": {"loadBalancer": {"servers": [{"address": "10.0.0.1:1"}, {"address": "10.0.0.2:1", "weight": 0}], "slowStart": "7s"}}}
	},
	"tls": {"certificates": [{"certFile": "c", "keyFile": "k"}]}
}`,
		"c.toml": `
log.level = "warn"
[entryPoints."db.Example/1"]
address = ":5432"
asDefault = true
maxConnections = 1_000
[tcp.routers.R]
rule = 'HostSNI("*")'
service = "S"
[tcp.routers.R.tls]
[tcp.services.S.loadBalancer]
slowStart = 7
[[tcp.services.S.loadBalancer.servers]]
address = "10.0.0.1:1"
[[tcp.services.S.loadBalancer.servers]]
address = "10.0.0.2:1"
weight = 0
[[tls.certificates]]
certFile = "c"
keyFile = "k"
`,
		"noextension": `
log: {level: warn}
entryPoints: {db.Example/1: {address: ":5432", asDefault: true, maxConnections: 1000}}
tcp:
  routers: {R: &r {<<: [{service: X, rule: 'HostSNI("*")'}, {tls: {}}], service: S}}
  services: {S: {loadBalancer: {slowStart: 7s, servers: [&s {address: "10.0.0.1:1"}, {<<: *s, address: "10.0.0.2:1", weight: 0}]}}}
tls: {certificates: [{certFile: c, keyFile: k}]}
`,
	}
	for name, document := range same {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(want, mustParse(t, name, document), sameConfig); diff != "" {
				t.Errorf("differs from YAML (-yaml +this):\n%s", diff)
			}
		})
	}
}

func TestDocumentsAsEditorsSaveThem(t *testing.T) {
	const text = "entryPoints: { \"müller\": { address: \":80\" } } # 🙂\n"
	saved := map[string][]byte{"UTF-8": []byte(text), "UTF-8 with a mark": []byte("\xef\xbb\xbf" + text)}
	for name, order := range map[string]binary.AppendByteOrder{"UTF-16LE": binary.LittleEndian, "UTF-16BE": binary.BigEndian} {
		data := order.AppendUint16(nil, 0xfeff)
		for _, unit := range utf16.Encode([]rune(text)) {
			data = order.AppendUint16(data, unit)
		}
		saved[name] = data
	}
	saved["old Macs"] = []byte("# a comment\r" + strings.ReplaceAll(text, "\n", "\r"))
	for name, data := range saved {
		cfg, err := config.Parse("x.yaml", data)
		if err != nil || cfg.EntryPoints["müller"] == nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOtherSyntax names what people copy together with a file, or know from another format.
func TestOtherSyntax(t *testing.T) {
	for text, want := range map[string]string{
		"```json\n{}\n```\n":                                   "x.json:1:1: a Markdown code fence",
		"{\n  // the first\n  \"entryPoints\": {}}":            "x.json:2:3: JSON has no comments",
		"{\"entryPoints\": {\"web\": {},\n}}":                  "x.json:1:27: JSON has no comma after the last value",
		"{\"a\": [1, ]}":                                       "x.json:1:9: JSON has no comma after the last value",
		"{\"a\": [1,, 2]}":                                     "x.json:1:10: not JSON: invalid character ','",
		"```toml\n[entryPoints.web]\naddress = \":80\"\n```\n": "x.toml:1:1: a Markdown code fence",
		"[entryPoints.web]\naddress =\u00a0\":80\"\n":          "x.toml:2:10: a no-break space",
		"[entryPoints.web]\r# the first\raddress = :80\r":      "x.toml:3:11: not TOML",
	} {
		file, _, _ := strings.Cut(want, ":")
		if _, err := config.Parse(file, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
}

// The loader reads one byte beyond the limit. Decoding must not make such a truncated file acceptable.
func TestSizeLimitAppliesBeforeDecoding(t *testing.T) {
	text := "log: {}\r\n" + strings.Repeat("# a comment\r\n", tree.MaxSize/13)
	if _, err := config.Parse("x.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), "longer than 16 MiB") {
		t.Errorf("%d bytes give %v", len(text), err)
	}
}

// Common mistakes, with their positions.
func TestYAMLErrors(t *testing.T) {
	for _, tt := range []struct{ name, document, want string }{
		{"a tab", "http:\n  routers:\n    shop:\n\t\t\trule: \"x\"\n", "x.yaml:4:1: the line is indented with a tab: YAML requires spaces"},
		{"a tab behind blanks", "http:\n  routers:\n  \tshop: {}\n", "x.yaml:3:3: the line is indented with a tab: YAML requires spaces"},
		{"a rule in backticks", "http:\n  routers:\n    shop:\n      rule: `Host(\"a\")`\n",
			"x.yaml:4:13: a value cannot begin with a backtick: put it in double quotes, as in \"Host(`shop.example.com`)\""},
		{"a line too far left", "http:\n  routers:\n    shop:\n     rule: \"x\"\n      service: s\n",
			"x.yaml:4:6: not YAML: inconsistent indentation: the keys of a map must start in the same column, here column 6"},
		{"two colons", "http:\n  routers:\n    shop: rule: x\n",
			"x.yaml:3:5: not YAML: a second colon on the line, or the line is indented further than the one above: put the value in quotes, or align the keys"},
		{"a line too far right", "log:\n  level: info\n format: text\n",
			"x.yaml:3:2: not YAML: inconsistent indentation: the keys of a map must start in the same column, " +
				"but the enclosing map starts in column 1"},
		{"a name too far right", "http:\n  routers:\n    a: {}\n    b:\n      rule: x\n     c: {}\n",
			"x.yaml:6:6: not YAML: inconsistent indentation: the keys of a map must start in the same column, " +
				"but the enclosing map starts in column 5"},
		{"a list that never ends", "log:\n  level: [a\n  format: b\n", "x.yaml:2:1: not YAML: did not find expected ',' or ']'"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := config.Parse("x.yaml", []byte(tt.document))
			if got := problemsOf(t, err)[0].Error(); got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}

func TestDocument(t *testing.T) {
	tests := []struct {
		name, text string
		want       map[string]any
		wrong      string // in the error
	}{
		{"YAML", "http:\n  routers:\n    A: { priority: 010, rule: 2026-01-01, tls: , service: null, middlewares: [a, ~, yes] }\n",
			map[string]any{"http": map[string]any{"routers": map[string]any{"A": map[string]any{"priority": "010", "rule": "2026-01-01", "tls": "", "middlewares": []any{"a", "", "yes"}}}}}, ""},
		{"JSON", "{\n\t\"HTTP\": {\"routers\": {\"a\": {\"tls\": null, \"priority\": 1e3, \"rule\": \"\\u0041\"}}}}",
			map[string]any{"http": map[string]any{"routers": map[string]any{"a": map[string]any{"priority": "1000", "rule": "A"}}}}, ""},
		{"commented-out list", "http:\n  routers:\n    a:\n      middlewares:\n      # - login\n",
			map[string]any{"http": map[string]any{"routers": map[string]any{"a": map[string]any{"middlewares": []any{""}}}}}, ""},
		{"a template is no template", `http: { routers: { a: { rule: '{{ env "HOME" }}' } } }`,
			map[string]any{"http": map[string]any{"routers": map[string]any{"a": map[string]any{"rule": `{{ env "HOME" }}`}}}}, ""},
		{"nothing", "", nil, "the document is empty"},
		{"a page", "<html>hello</html>", nil, "expected a map of sections"},
		{"a key twice", "http: { routers: { a: { rule: x, rule: y } } }", nil, "duplicate key rule"},
		{"half of it", `{"http": {"rou`, nil, "u:1:"},
		{"other bytes", "http: \xff\xff", nil, "not UTF-8"},
		{"aliases without end", "a: &a [x,x,x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b,*b]\nd: &d [*c,*c,*c,*c,*c,*c,*c,*c,*c,*c]\ne: [*d,*d,*d,*d,*d,*d,*d,*d,*d,*d,*d]", nil, "aliases"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := config.Document("u", []byte(tt.text))
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if (tt.wrong == "" && err != nil) || (tt.wrong != "" && (err == nil || !strings.Contains(err.Error(), tt.wrong))) {
				t.Errorf("error %v, want %q", err, tt.wrong)
			}
		})
	}
}

// Programs write JSON in one line. Its columns are counted on from the last position.
func TestLongLine(t *testing.T) {
	router := `"é": {"rule": "x"}, `
	text := `{"http": {"routers": {` + strings.Replace(router, "é", "a", 1) + strings.Repeat(" ", 1<<20) + router + `"b": {"rule": "x", "rule": "y"}}}}`
	_, err := config.Document("u", []byte(text))
	want := fmt.Sprintf("u:1:%d:", 1+utf8.RuneCountInString(text[:strings.LastIndex(text, `"rule"`)]))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want one at %s", err, want)
	}
}
