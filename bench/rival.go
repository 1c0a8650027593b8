package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// rivalFile is the description of a balancer in a file for -rival.
type rivalFile struct {
	Name    string            `yaml:"name"`
	Binary  string            `yaml:"binary"`  // path relative to the file, or name in PATH
	Like    string            `yaml:"like"`    // balancer that bench knows, of which this is another version; the keys below are then missing
	Version []string          `yaml:"version"` // arguments to print the version
	Args    []string          `yaml:"args"`    // arguments to run it in the foreground; templates
	Config  string            `yaml:"config"`  // name of the configuration file
	Configs map[shape]string  `yaml:"configs"` // configurations by shape; templates
	Files   map[string]string `yaml:"files"`   // further files in the same directory; templates
	Ports   []string          `yaml:"ports"`   // names of additional ports
	Ready   string            `yaml:"ready"`   // URL that returns 200 when it is ready; a template
	Lacks   string            `yaml:"lacks"`   // reason why other shapes are missing
}

// rivalName matches valid names. They are used in file names.
var rivalName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

// readRival reads the description of a balancer.
func readRival(path string) (balancer, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return balancer{}, fmt.Errorf("rival: %w", err)
	}
	var f rivalFile
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&f); err != nil && !errors.Is(err, io.EOF) {
		return balancer{}, fmt.Errorf("rival %s: %w", path, err)
	}
	if err := f.check(); err != nil {
		return balancer{}, fmt.Errorf("rival %s: %w", path, err)
	}
	if strings.ContainsRune(f.Binary, '/') && !filepath.IsAbs(f.Binary) {
		f.Binary = filepath.Join(filepath.Dir(path), f.Binary)
	}
	if f.Like != "" {
		b, _ := findBalancer(knownBalancers(), f.Like)
		b.name, b.binary = f.Name, f.Binary
		return b, nil
	}
	if f.Lacks == "" {
		f.Lacks = filepath.Base(path) + " has no configuration for it"
	}
	return balancer{
		name: f.Name, binary: f.Binary, version: f.Version, file: f.Config, args: f.Args, lacks: others(f.Configs, f.Lacks),
		configs: f.Configs, extras: f.Files, ports: f.Ports, ready: f.Ready,
	}, nil
}

// others returns why as the reason for each shape that configs lack.
func others(configs map[shape]string, why string) map[shape]string {
	lacks := make(map[shape]string)
	for _, sh := range shapes() {
		if _, ok := configs[sh]; !ok {
			lacks[sh] = why
		}
	}
	return lacks
}

// check returns an error if the description is invalid.
func (f rivalFile) check() error {
	switch {
	case !rivalName.MatchString(f.Name):
		return fmt.Errorf("name: %q: use lower-case letters, digits and hyphens, such as haproxy-3", f.Name)
	case f.Binary == "":
		return errors.New("binary: set the path of the program, or its name in PATH")
	case f.Like != "":
		return f.checkLike()
	case len(f.Args) == 0:
		return errors.New("args: set the arguments that run it in the foreground; {{.Config}} is the path of its configuration")
	case f.Config == "" || filepath.Base(f.Config) != f.Config:
		return fmt.Errorf("config: %q: set the name of its configuration file, without a directory", f.Config)
	case len(f.Configs) == 0:
		return errors.New("configs: set at least one, by shape of scenarios: " + shapeList())
	}
	for sh := range f.Configs {
		if !slices.Contains(shapes(), sh) {
			return fmt.Errorf("configs.%s: no scenario has this shape; shapes: %s", sh, shapeList())
		}
	}
	for name := range f.Files {
		if filepath.Base(name) != name || name == f.Config {
			return fmt.Errorf("files: %q: use the name of a file next to %s, without a directory", name, f.Config)
		}
	}
	return nil
}

// checkLike returns an error if like is invalid, or if there are keys that it replaces.
func (f rivalFile) checkLike() error {
	if _, ok := findBalancer(knownBalancers(), f.Like); !ok {
		return fmt.Errorf("like: %q: use weir, haproxy, nginx, traefik or caddy", f.Like)
	}
	if !reflect.DeepEqual(f, rivalFile{Name: f.Name, Binary: f.Binary, Like: f.Like}) {
		return fmt.Errorf("like: everything but name and binary is that of %s: remove the other keys", f.Like)
	}
	return nil
}

// knownBalancers returns the balancers that bench can run without a description.
func knownBalancers() []balancer {
	return append(rivalBalancers(), weir(""), traefik(), caddy(), dnsdist())
}

// shapes returns the shapes of all scenarios, in order.
func shapes() []shape {
	var all []shape
	for _, sc := range scenarios() {
		if !slices.Contains(all, sc.shape) {
			all = append(all, sc.shape)
		}
	}
	return all
}

func shapeList() string {
	var names []string
	for _, sh := range shapes() {
		names = append(names, string(sh))
	}
	return strings.Join(names, ", ")
}

// addPorts adds the additional ports of a balancer to a site.
func (b balancer) addPorts(at *site) error {
	taken := []string{at.Listen, at.Admin}
	at.Ports = make(map[string]string, len(b.ports))
	for _, name := range b.ports {
		addr, err := freeAddr("tcp", "127.0.0.1", taken...)
		if err != nil {
			return fmt.Errorf("port %s of %s: %w", name, b.name, err)
		}
		at.Ports[name] = addr
		taken = append(taken, addr)
	}
	return nil
}
