package migrate_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/migrate"
)

var update = flag.Bool("update", false, "write the translations in testdata")

func originals() []string {
	files, _ := filepath.Glob("testdata/*.c[fo]*") // the pattern is valid
	return files
}

func TestTypicalFiles(t *testing.T) {
	for _, file := range originals() {
		name, _, _ := strings.Cut(file, ".")
		text := readFile(t, file)
		for _, input := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), strings.TrimSpace(text)} {
			got, losses, err := translate(readers[programOf(file)], input)
			if err == nil && *update {
				err = os.WriteFile(name+".yaml", []byte(got), 0o644)
			}
			if err != nil || len(losses) > 0 {
				t.Fatalf("%s: got the error %v and the losses %v, want none", file, err, losses)
			}
			if diff := cmp.Diff(readFile(t, name+".yaml"), got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", file, diff)
			}
		}
		if _, err := config.Parse(name+".yaml", []byte(readFile(t, name+".yaml"))); err != nil {
			t.Error(err)
		}
	}
}

// TestUnknownLineIsReported inserts a line at every place of the typical files.
func TestUnknownLineIsReported(t *testing.T) {
	for _, file := range originals() {
		lines := strings.SplitAfter(readFile(t, file), "\n")
		for i := 1; i < len(lines); i++ {
			if strings.Contains(lines[i-1], "auth") && programOf(file) == "keepalived" {
				continue // the whole block is needless
			}
			var findings []migrate.Finding
			_, _, err := translate(func(t *migrate.Translation) error {
				defer func() { findings = t.Findings() }()
				return readers[programOf(file)](t)
			}, strings.Join(lines[:i], "")+"surprise;\n"+strings.Join(lines[i:], ""))
			got := fmt.Sprint(findings, err)
			if !strings.Contains(got, fmt.Sprintf("input:%d:", i+1)) && !strings.Contains(got, fmt.Sprint("line ", i+1)) {
				t.Errorf("%s: got %s, want a finding in line %d", file, got, i+1)
			}
		}
	}
}

func TestTextStaysText(t *testing.T) {
	for _, text := range []string{`{{ env "HOME" }}`, "{{{{{", "a: b # c", "*defaults", "<<", "null", "1e3", `\{{`} {
		input := fmt.Sprintf("listen '%[1]s' :1\nserver a a:1 check\noption pgsql-check user '%[1]s'\n'%[1]s'\\nx", text)
		output, _, _ := translate(readHAProxy, input)
		c, err := config.Parse("output.yaml", []byte(output))
		if err != nil || c.TCP.Services[text] == nil || c.TCP.Services[text].LoadBalancer.HealthCheck.User != text {
			t.Errorf("got %v for\n%s\nwant the name and the user %s", err, output, text)
		}
	}
}

func TestLimits(t *testing.T) {
	for _, tt := range []struct{ program, input, want string }{
		{"haproxy", strings.Repeat("\n", migrate.MaxBytes+1), "4 MiB"},
		{"haproxy", "a\x00", "not a text file"},
		{"haproxy", "", "no listener"},
		{"haproxy", "\nbind 'a", "input:2: a quotation mark"},
		{"haproxy", strings.Repeat(".if 1\n", 20), "input:17:"},
		{"haproxy", "setenv A x\n" + strings.Repeat("setenv A \"$A$A\"\n", 60), "too complex"},
		{"nginx", "include input;", "16 levels"},
		{"nginx", strings.Repeat("a {\n", 20), "16 levels"},
		{"keepalived", "include input", "16 levels"},
		{"keepalived", strings.Repeat("a {\n", 20), "input:17:"},
	} {
		if _, _, err := translate(readers[tt.program], tt.input); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s %.40q: got the error %v, want %q", tt.program, tt.input, err, tt.want)
		}
	}
}

func TestOutputIsLinear(t *testing.T) {
	const count = 30
	const mixed = "tcp-request content accept if { req.ssl_sni -i a%[1]d } { src 10.0.0.%[1]d }\n" +
		"tcp-request content reject if !{ req.ssl_sni -i b%[1]d } { src 10.0.%[1]d.0/24 }\n"
	for _, tt := range []struct{ start, repeated, end string }{
		{"mode http\n", "http-request allow if { path /%d } { src 10.0.0.1 }\n", "http-request deny"},
		{"mode http\nhttp-request deny unless ", "{ path /%d } { src 10.0.0.1 } || ", "FALSE"},
		{"", "tcp-request content accept if { req.ssl_sni -i a%d } { src 10.0.0.1 }\n", "tcp-request content reject"},
		{"tcp-request content reject unless ", "{ req.ssl_sni -i a%d } { src 10.0.0.1 } || ", "FALSE"},
		{"", mixed + "use_backend a if { req.ssl_sni -i c%[1]d }\n", ""},
		{"mode http\n", strings.ReplaceAll(mixed, "req.ssl_sni", "hdr(host)"), ""},
	} {
		input := "listen a :1\nserver a a:1\n" + tt.start
		for i := range count {
			input += fmt.Sprintf(tt.repeated, i)
		}
		output, losses, err := translate(readHAProxy, input+tt.end)
		if err == nil {
			_, err = config.Parse("output.yaml", []byte(output))
		}
		if limit := 8 * len(input); err != nil || len(losses) > 0 || len(output) > limit {
			t.Errorf("%q: got %d bytes, %v and %v, want at most %d bytes", tt.repeated, len(output), losses, err, limit)
		}
	}
}

func TestFindingsAreBounded(t *testing.T) {
	translation := migrate.New(migrate.Host{})
	for line := range 1000 {
		translation.Report(migrate.Note, migrate.Position{Line: line}, "same")
		translation.Report(migrate.Lost, migrate.Position{Line: line}, "same")
	}
	if all, losses := len(translation.Findings()), len(translation.Losses()); all != 202 || losses != 201 {
		t.Errorf("got %d findings with %d losses, want 202 with 201", all, losses)
	}
}

func FuzzHAProxy(f *testing.F)    { fuzz(f, "haproxy") }
func FuzzKeepalived(f *testing.F) { fuzz(f, "keepalived") }
func FuzzNginx(f *testing.F)      { fuzz(f, "nginx") }

func fuzz(f *testing.F, program string) {
	for _, file := range originals() {
		if programOf(file) == program {
			f.Add(readFile(f, file))
		}
	}
	f.Fuzz(func(t *testing.T, input string) {
		output, _, _ := translate(readers[program], input)
		var document map[string]any
		if err := yaml.Unmarshal([]byte(output), &document); err != nil || strings.Contains(output, "{{") {
			t.Errorf("got %v for\n%s\nwant YAML without a template action", err, output)
		}
	})
}
