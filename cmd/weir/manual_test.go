package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

var (
	manualBlock   = regexp.MustCompile("(?ms)^```(yaml weir|console)\n(.*?)^```$")
	manualCommand = regexp.MustCompile(`^[$#] (?:bin/)?weir (.*)$`)
	manualFile    = regexp.MustCompile(`/etc/weir/([\w-]+)\.(crt|key|pem|secret|token|htpasswd|htdigest)`)
)

// offline are the commands that need only a configuration. For the others only the command line is checked.
var offline = []string{"check", "config schema", "config dump", "routers test", "version"}

func isOffline(args []string) bool {
	return slices.ContainsFunc(offline, func(c string) bool { return strings.HasPrefix(strings.Join(args, " ")+" ", c+" ") })
}

// TestManualCommandsAreTrue validates every configuration in the docs, certificates included, and runs every command that
// needs no running weir. A command uses the configuration above it, and its output must match the docs.
func TestManualCommandsAreTrue(t *testing.T) {
	var files []string
	err := filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			files = append(files, path)
		}
		return err
	})
	if err != nil || len(files) < 4 {
		t.Fatalf("docs not found: %v, %v", files, err)
	}
	checked, ran := 0, 0
	for _, file := range append(files, "../../README.md") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		config := ""
		for _, m := range manualBlock.FindAllStringSubmatchIndex(string(text), -1) {
			info, block := string(text[m[2]:m[3]]), string(text[m[4]:m[5]])
			name := fmt.Sprintf("%s:%d", filepath.Base(file), strings.Count(string(text[:m[0]]), "\n")+1)
			if info == "console" {
				t.Run(name, func(t *testing.T) { ran += runManual(t, block, config) })
				continue
			}
			checked++
			config = writeManual(t, block)
			if code, _, stderr := weir("check", "-c", config); code != exitOK {
				t.Errorf("%s: weir check exits with %d:\n%s", name, code, stderr)
			}
		}
	}
	if checked < 10 || ran < 10 {
		t.Errorf("only %d configurations and %d commands found in the docs", checked, ran)
	}
}

// writeManual writes a configuration of the docs, and the certificates and keys that it names. It returns the path.
func writeManual(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	authority := weirtest.CA(t)
	written := map[string]bool{}
	for _, m := range manualFile.FindAllStringSubmatch(text, -1) {
		file, err := filepath.Join(dir, m[1]+"."+m[2]), error(nil)
		switch {
		case written[file]:
		case m[2] == "crt":
			cert, key := authority.Server(m[1]), filepath.Join(dir, m[1]+".key")
			err = errors.Join(os.Rename(cert.CertFile, file), os.Rename(cert.KeyFile, key))
			written[key] = true
		case m[2] == "pem":
			err = os.Symlink(authority.File, file)
		case m[2] == "token": // each has another one
			err = os.WriteFile(file, fmt.Appendf(nil, "%032s", m[1]), 0o600)
		case m[2] == "htpasswd":
			err = os.WriteFile(file, []byte("ada:$2y$05$c4WoMPo3SXsafkva.HHa6uXQZWr7oboPiC2bT/r7q1BB8I2s0BRqC\n"), 0o600)
		case m[2] == "htdigest":
			err = os.WriteFile(file, []byte("ada:meters:"+strings.Repeat("0f", 16)+"\n"), 0o600)
		default: // a key without a certificate is another kind of secret
			err = os.WriteFile(file, []byte(strings.Repeat("secret", 6)), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		written[file] = true
	}
	config := filepath.Join(dir, "weir.yaml")
	if err := os.WriteFile(config, []byte(strings.ReplaceAll(text, "/etc/weir/", dir+"/")), 0o600); err != nil {
		t.Fatal(err)
	}
	return config
}

// runManual runs the commands of a console block and returns their number. The text after a command is the expected output;
// if there is none, any output is accepted.
func runManual(t *testing.T, block, config string) (ran int) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(block, "\n"), "\n")
	for i, line := range lines {
		m := manualCommand.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		ran++
		command, _, _ := strings.Cut(m[1], " | ")
		command, saves := strings.CutSuffix(command, " --print > weir.yaml")
		args := strings.Fields(strings.ReplaceAll(command, `"`, ""))
		if saves { // the following commands use the output
			t.Setenv("STATE_DIRECTORY", t.TempDir())
			_, stdout, _ := weir(append(args, "--print")...)
			config = writeFile(t, "weir.yaml", stdout)
		}
		if !isOffline(args) {
			if code, _, stderr := weir(append(args, "--help")...); code != exitOK {
				t.Errorf("%s: exit code %d\n%s", line, code, stderr)
			}
			continue
		}
		if at := slices.Index(args, "-c"); at >= 0 {
			args[at+1] = config
		} else if at := slices.Index(args, "weir.yaml"); at >= 0 {
			args[at] = config
		}
		code, stdout, stderr := weir(args...)
		stdout = strings.Replace(stdout, "read: "+config+"\n", "read: weir.yaml\n", 1)
		var says []string
		for _, next := range lines[i+1:] {
			if strings.HasPrefix(next, "$ ") || strings.HasPrefix(next, "# ") {
				break
			}
			says = append(says, next)
		}
		if want := strings.Join(says, "\n") + "\n"; len(says) > 0 && stdout+stderr != want {
			t.Errorf("%s\nprints:\n%s%sthe manual says:\n%s", line, stdout, stderr, want)
		} else if len(says) == 0 && code != exitOK {
			t.Errorf("%s: exit code %d\n%s", line, code, stderr)
		}
	}
	return ran
}
