package main

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// The error for an invalid description has the file, the key and how to correct it.
func TestReadRivalErrors(t *testing.T) {
	const good = "name: mine\nbinary: mine\nargs: [run]\nconfig: mine.conf\nconfigs: { tcp: listen }\n"
	tests := []struct{ name, text, says string }{
		{name: "unknown key", text: good + "port: 80\n", says: "field port not found"},
		{name: "no YAML", text: "name: [", says: "yaml"},
		{name: "empty", text: "", says: `name: ""`},
		{name: "name", text: strings.Replace(good, "name: mine", "name: My/Own", 1), says: "lower-case letters"},
		{name: "binary", text: strings.Replace(good, "binary: mine", "", 1), says: "binary: set"},
		{name: "args", text: strings.Replace(good, "args: [run]", "", 1), says: "args: set"},
		{name: "config", text: strings.Replace(good, "config: mine.conf", "config: etc/mine.conf", 1), says: "without a directory"},
		{name: "no shape", text: strings.Replace(good, "configs: { tcp: listen }", "", 1), says: "by shape of scenarios: tcp, sni"},
		{name: "unknown shape", text: strings.Replace(good, "tcp:", "tpc:", 1), says: "configs.tpc: no scenario has this shape; shapes: tcp, sni"},
		{name: "like", text: "name: mine\nbinary: mine\nlike: relayd\n", says: `like: "relayd": use weir`},
		{name: "like with more", text: good + "like: nginx\n", says: "remove the other keys"},
		{name: "file", text: good + "files: { ../x: y }\n", says: `"../x"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "mine.yaml")
			if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := readRival(path)
			if err == nil || !strings.Contains(err.Error(), tt.says) || !strings.Contains(err.Error(), path) {
				t.Errorf("error %v, want %s: %s", err, path, tt.says)
			}
		})
	}
	if _, err := readRival("no-such-file.yaml"); err == nil {
		t.Error("no error for a missing file")
	}
}

// Another version of a balancer runs with its configurations, and with the modules that are installed beside it.
func TestRivalLikeAnother(t *testing.T) {
	b, err := readRival("rivals/newest-nginx.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if b.name != "newest-nginx" || b.binary != "../bin/nginx/bin/nginx" {
		t.Errorf("read as %q at %q", b.name, b.binary)
	}
	dir := t.TempDir()
	b.binary = filepath.Join(dir, "bin/nginx")
	module := filepath.Join(dir, "lib/nginx/modules/ngx_stream_module.so")
	for _, path := range []string{b.binary, module} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	at := example(t, shapeTCP)
	if err := b.write(shapeTCP, &at); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(at.Config); err != nil || !strings.Contains(string(text), "load_module "+filepath.Join(dir, "bin")+"/../lib/nginx/modules/") {
		t.Errorf("the module beside the program is not loaded: %v\n%s", err, text)
	}
}

// A path is relative to the description; a name is searched in PATH.
func TestRivalBinary(t *testing.T) {
	dir := t.TempDir()
	for binary, want := range map[string]string{"mine": "mine", "./mine": filepath.Join(dir, "mine"), "/opt/mine": "/opt/mine"} {
		path := filepath.Join(dir, "mine.yaml")
		text := "name: mine\nbinary: " + binary + "\nargs: [run]\nconfig: mine.conf\nconfigs: { tcp: listen }\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if b, err := readRival(path); err != nil || b.binary != want {
			t.Errorf("%s is at %q (%v), want %q", binary, b.binary, err, want)
		}
	}
}

func TestChooseRivals(t *testing.T) {
	chosen, err := chooseRivals([]string{"nginx", "caddy"}, []string{"rivals/haproxy.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, b := range chosen {
		names = append(names, b.name)
	}
	if got := strings.Join(names, " "); got != "nginx caddy own-haproxy" {
		t.Errorf("chosen: %s", got)
	}
	for _, tt := range []struct {
		names, files []string
		says         string
	}{
		{names: []string{"relayd"}, says: `unknown rival "relayd"`},
		{names: []string{"nginx", "nginx"}, says: "two balancers are called nginx"},
		{files: []string{"rivals/haproxy.yaml", "rivals/haproxy.yaml"}, says: "two balancers are called own-haproxy"},
		{files: []string{"none.yaml"}, says: "none.yaml"},
	} {
		if _, err := chooseRivals(tt.names, tt.files); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%v, %v: error %v, want %s", tt.names, tt.files, err, tt.says)
		}
	}
}

// A template with an unknown port is an error.
func TestPortsOfARival(t *testing.T) {
	at := example(t, shapeTCP)
	b := balancer{name: "mine", ports: []string{"stats", "health"}}
	if err := b.addPorts(&at); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{at.Listen: true, at.Admin: true}
	for _, name := range b.ports {
		addr, err := render("{{.Ports."+name+"}}", at)
		if err != nil || seen[addr] || !strings.HasPrefix(addr, "127.0.0.1:") {
			t.Errorf("%s is %q (%v) beside %v", name, addr, err, seen)
		}
		seen[addr] = true
	}
	if text, err := render("{{.Ports.other}}", at); err == nil {
		t.Errorf("an unknown port is %q", text)
	}
}

// README.md explains all keys, shapes and fields for descriptions.
func TestReadmeExplainsRivals(t *testing.T) {
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, sh := range shapes() {
		if !strings.Contains(string(text), "`"+string(sh)+"`") {
			t.Errorf("README.md lacks the shape %s", sh)
		}
	}
	description := reflect.TypeFor[rivalFile]()
	for i := range description.NumField() {
		if key := description.Field(i).Tag.Get("yaml"); !strings.Contains(string(text), "| `"+key+"` |") {
			t.Errorf("README.md lacks the key %s", key)
		}
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[site]()) {
		if field.IsExported() && !strings.Contains(string(text), "."+field.Name) {
			t.Errorf("README.md lacks the field .%s", field.Name)
		}
	}
}
