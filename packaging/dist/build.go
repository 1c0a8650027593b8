package main

import (
	"bytes"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// builder compiles weir and runs the result.
type builder struct {
	release
	env  []string
	host string // a weir that runs on this machine
}

var toolchainLine = regexp.MustCompile(`(?m)^toolchain (go\S+)$`)

// newBuilder compiles a weir for this machine. Settings of the user, such as a newer Go, would change the bytes of the result.
func newBuilder(r release) (*builder, error) {
	mod, err := os.ReadFile(filepath.Join(r.source, "go.mod"))
	if err != nil {
		return nil, err
	}
	toolchain := toolchainLine.FindSubmatch(mod)
	if toolchain == nil {
		return nil, errors.New("go.mod has no toolchain line")
	}
	b := &builder{release: r, env: append(os.Environ(),
		"GOTOOLCHAIN="+string(toolchain[1]), "GOFLAGS=", "GOEXPERIMENT=", "GOWORK=off", "CGO_ENABLED=0", "GOOS=linux", "GOAMD64=v1", "GOARM64=v8.0")}
	dir, err := os.MkdirTemp("", "weir-host-")
	if err != nil {
		return nil, err
	}
	b.host = filepath.Join(dir, "weir")
	return b, b.build(runtime.GOARCH, b.host)
}

// close removes the weir for this machine.
func (b *builder) close() error { return os.RemoveAll(filepath.Dir(b.host)) }

// build compiles weir. Version control is not asked: it says other things in a clone, a worktree and an archive of the source.
func (b *builder) build(arch, path string) error {
	flags := fmt.Sprintf("-s -w -X main.version=%s -X main.commit=%s", b.version, b.commit)
	cmd := exec.Command("go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false",
		"-tags", b.tags, "-ldflags", flags, "-o", path, "./cmd/weir")
	cmd.Dir, cmd.Env = b.source, append(b.env, "GOARCH="+arch)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("build weir for %s: %w", arch, err)
	}
	return nil
}

// output returns what weir prints. It gets no environment, because that has defaults of flags.
func (b *builder) output(args ...string) ([]byte, error) {
	cmd := exec.Command(b.host, args...)
	cmd.Env = []string{"HOME=/"}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("weir %v: %w: %s", args, err, stderr.Bytes())
	}
	return out, nil
}

// modules returns the modules that are linked into weir, with their licences, and Go's standard library.
func (b *builder) modules() ([]module, error) {
	info, err := buildinfo.ReadFile(b.host)
	if err != nil {
		return nil, err
	}
	dirs, err := b.moduleDirs()
	if err != nil {
		return nil, err
	}
	goroot, err := b.goCommand("env", "GOROOT")
	if err != nil {
		return nil, err
	}
	all := []module{{path: "std", version: strings.TrimPrefix(info.GoVersion, "go"), dir: string(bytes.TrimSpace(goroot))}}
	for _, dep := range info.Deps {
		if dep.Replace != nil {
			return nil, fmt.Errorf("%s is replaced, so its licence is not known", dep.Path)
		}
		all = append(all, module{path: dep.Path, version: dep.Version, dir: dirs[dep.Path]})
	}
	for i := range all {
		if err := all[i].readLicences(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// moduleDirs returns the directories of the linked modules in the module cache.
func (b *builder) moduleDirs() (map[string]string, error) {
	out, err := b.goCommand("list", "-deps", "-buildvcs=false", "-tags", b.tags, "-f", "{{with .Module}}{{.Path}}\t{{.Dir}}{{end}}", "./cmd/weir")
	if err != nil {
		return nil, err
	}
	dirs := map[string]string{}
	for line := range bytes.Lines(out) {
		path, dir, _ := bytes.Cut(bytes.TrimSpace(line), []byte("\t"))
		dirs[string(path)] = string(dir)
	}
	return dirs, nil
}

func (b *builder) goCommand(args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Env, cmd.Stderr = b.source, b.env, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %v: %w", args, err)
	}
	return out, nil
}
