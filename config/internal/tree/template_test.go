package tree_test

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
)

func TestTemplateIsRendered(t *testing.T) {
	t.Setenv("WEIRTEST_PORT", "8443")
	tests := []struct{ name, file, document, want string }{
		{"a loop", "x.yaml", "entryPoints:\n  {{- range $i := until 3 }}\n  e{{ $i }}: { address: \":8{{ $i }}\" }\n  {{- end }}\n", "e0 :80, e1 :81, e2 :82"},
		{"the environment", "x.yaml", "entryPoints: { e: { address: ':{{ env \"WEIRTEST_PORT\" }}' } }", "e :8443"},
		{"a default", "x.yaml", "entryPoints: { e: { address: ':{{ env \"WEIRTEST_NONE\" | default \"99\" }}' } }", "e :99"},
		{"split and normalize are those of Traefik", "x.yaml", "entryPoints: { {{ normalize \"a.b/c\" }}: { address: ':{{ index (split \"1,2\" \",\") 1 }}' } }", "a-b-c :2"},
		{"TOML", "x.toml", "{{ if true }}[entryPoints.e]\naddress = \":{{ add 1 2 }}\"\n{{ else }}nonsense{{ end }}", "e :3"},
		{"JSON", "x.json", `{"entryPoints": {"e": {"address": ":{{ len "four" }}"}}}`, "e :4"},
		{"templates in it", "x.yaml", "{{ define \"at\" }}{ address: \":{{ . }}\" }{{ end }}entryPoints: { a: {{ template \"at\" 1 }}, b: {{ template \"at\" 2 }} }", "a :1, b :2"},
		{"nothing this time", "x.yaml", "log: {}\n{{ if false }}entryPoints: { e: { address: \":1\" } }{{ end }}\n", ""},
		{"literal braces", "x.yaml", "# {{`{{`}} for people }}\nentryPoints: { 'a{{`{{`}}b}}': { address: \":1\" } }", "a{{b}} :1"},
		{"closing braces alone", "x.yaml", "entryPoints: {e: {address: \":1\", transport: {}}}", "e :1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := mustParse(t, tt.file, tt.document)
			var got []string
			for _, name := range slices.Sorted(maps.Keys(cfg.EntryPoints)) {
				got = append(got, name+" "+cfg.EntryPoints[name].Address)
			}
			if strings.Join(got, ", ") != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			dump, err := cfg.Dump()
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(cfg, mustParse(t, "dump.yaml", string(dump)), sameConfig); diff != "" {
				t.Errorf("the dump differs (-was +dump):\n%s", diff)
			}
		})
	}
}

func TestTemplateProblems(t *testing.T) {
	t.Setenv("WEIRTEST_BYTES", "\xff")
	const cannot, braces = "the template cannot be rendered: ", " (for literal braces, write {{`{{`}} instead of the opening two)"
	tests := []struct{ name, document, want string }{
		{"an unknown function", "a: 1\nb: {{ nonsense }}\n", "x.yaml:2:1: " + cannot + `function "nonsense" not defined` + braces},
		{"not closed", "\n\nb: {{ env \"X\"\n", "x.yaml:3:1: " + cannot + "unclosed action" + braces},
		{"a wrong argument", "é: 1\né: {{ until \"x\" }}\n", "x.yaml:2:13: " + cannot + `at <"x">: expected integer; found "x"`},
		{"a template for another program", "filter: (uid={{.Username}})", "x.yaml:1:16: " + cannot + "at <.Username>: can't evaluate field Username in type bool" + braces},
		{"quotes for YAML", `a: "{{ env \"X\" }}"`, "x.yaml:1:1: " + cannot + `unexpected "\\" in operand (templates are rendered before YAML, TOML or JSON is parsed: write {{ env "X" }} without \)`},
		{"a host is not looked up", "a: {{ getHostByName \"localhost\" }}", "x.yaml:1:7: " + cannot +
			`at <getHostByName "localhost">: error calling getHostByName: not supported in templates: write the host name, weir resolves it`},
		{"a loop over a long list", "{{ range until 1000000000 }}{{ end }}", "x.yaml:1:10: " + cannot + "a number is above a million"},
		{"a long sequence", "a: {{ seq 1 1000000000 }}", "x.yaml:1:7: " + cannot + "a number is above a million"},
		{"a recursive template", "{{ define \"a\" }}{{ template \"a\" }}{{ end }}{{ template \"a\" }}", "x.yaml:1:29: " + cannot + "blocks and templates are nested more than 1,000 levels deep: check for endless recursion"},
		{"much text", "{{ range 1000 }}{{ repeat 100000 \"#\" }}{{ end }}", "x.yaml:1:20: " + cannot + "more than 16 MiB of text"},
		{"a syntax error in the output", "{{ range until 3 }}\ne{{ . }}: 'é{{ . }}' : x\n{{ end }}",
			"x.yaml:2:1: not YAML: a second colon on the line, or the line is indented further than the one above: put the value in quotes, or align the keys, in the output of the template"},
		{"an invalid value in the output", "log:\n  {{ if true }}\n  level: {{ \"loud\" }}\n  {{ end }}\n", `x.yaml:3:13: log.level: unknown value "loud" (one of debug, info, warn, error)`},
		{"an invalid value after output", "log: { format: {{ \"json\" }}, level: loud }\n", `x.yaml:1:37: log.level: unknown value "loud" (one of debug, info, warn, error)`},
		{"not text", "log: { level: '{{ env \"WEIRTEST_BYTES\" }}' }", "x.yaml:1:19: not UTF-8 text: save the file as UTF-8, in the output of the template"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := config.Parse("x.yaml", []byte(tt.document))
			if got := problemsOf(t, err)[0].Error(); got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}

// Which of the two limits comes first depends on the machine.
func TestTemplateWithoutEnd(t *testing.T) {
	t.Parallel()
	_, err := config.Parse("x.yaml", []byte("a:\n{{ range 1000000000 }}{{ end }}"))
	got := problemsOf(t, err)[0].Error()
	reason, ok := strings.CutPrefix(got, "x.yaml:2:23: the template cannot be rendered: ")
	if !ok || (reason != "more than a million steps: check for an infinite loop" && reason != "longer than 30s") {
		t.Error(got)
	}
}

func TestSecretsOfTheEnvironmentAreHidden(t *testing.T) {
	t.Setenv("WEIRTEST_SECRET", "hunter2")
	cfg := mustParse(t, "x.yaml", `
http:
  routers: { r: { rule: "PathPrefix(`+"`/`"+`)", service: s, middlewares: [m] } }
  middlewares: { m: { headers: { customRequestHeaders: { X-Api-Key: '{{ env "WEIRTEST_SECRET" }}', X-Site: '{{ "a" }}' } } } }
  services: { s: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } } }
entryPoints: { web: { address: ":80" } }
`)
	if got := cfg.HTTP.Middlewares["m"].Headers.CustomRequestHeaders["X-Api-Key"]; got != "hunter2" {
		t.Errorf("the header is %q", got)
	}
	dump, err := cfg.DumpHidden()
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(dump, []byte("hunter2")) || !bytes.Contains(dump, []byte("X-Site: (hidden)")) {
		t.Errorf("the dump:\n%s", dump)
	}
}

// TestDefaultRuleIsATemplateOfItsOwn has the forms in which Traefik's users write it.
func TestDefaultRuleIsATemplateOfItsOwn(t *testing.T) {
	t.Setenv("WEIRTEST_ZONE", "lan")
	const want = "Host(`{{ normalize .Name }}.{{ index .Labels \"zone\" }}`)"
	tests := []struct{ name, file, document, want string }{
		{"double quotes", "x.yaml", "providers:\n  docker:\n    defaultRule: \"Host(`{{ normalize .Name }}.{{ index .Labels \\\"zone\\\" }}`)\"\n", want},
		{"no quotes", "x.yaml", "providers:\n  docker:\n    defaultrule: Host(`{{ normalize .Name }}.{{ index .Labels \"zone\" }}`)\n", want},
		{"lines of their own", "x.yaml", "providers:\n  docker:\n    defaultRule: >-\n      Host(`{{ normalize .Name }}.{{ index .Labels \"zone\" }}`)\n    network: '{{ env \"WEIRTEST_ZONE\" }}'\n", want},
		{"TOML", "x.toml", "[providers.docker]\ndefaultRule = \"Host(`{{ normalize .Name }}.{{ index .Labels \\\"zone\\\" }}`)\"\n", want},
		{"JSON", "x.json", "{\"providers\": {\"docker\": {\"defaultRule\": \"Host(`{{ normalize .Name }}.{{ index .Labels \\\"zone\\\" }}`)\"}}}", want},
		{"escaped braces", "x.yaml", "providers:\n  docker:\n    defaultRule: 'Host(`{{ \"{{\" }} normalize .Name }}.{{ env \"WEIRTEST_ZONE\" }}`)'\n", "Host(`{{ normalize .Name }}.lan`)"},
		{"beside a template", "x.yaml", "providers: { docker: { defaultRule: 'Host(`{{ .Name }}`)', network: '{{ env \"WEIRTEST_ZONE\" }}' } }\n", "Host(`{{ .Name }}`)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := mustParse(t, tt.file, tt.document)
			if got := cfg.Providers.Docker.DefaultRule; got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
			if network := cfg.Providers.Docker.Network; strings.Contains(tt.document, "network") && network != "lan" {
				t.Errorf("the network is %q", network)
			}
			dump, err := cfg.Dump()
			if err != nil {
				t.Fatal(err)
			}
			if again := mustParse(t, "dump.yaml", string(dump)); again.Providers.Docker.DefaultRule != tt.want {
				t.Errorf("the dump has %s", again.Providers.Docker.DefaultRule)
			}
		})
	}
}
