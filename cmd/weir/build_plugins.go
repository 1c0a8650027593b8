package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const weirModule = "github.com/weirlb/weir"

// goPlugin is a module to compile in. Version and Dir may be empty.
type goPlugin struct{ Module, Version, Dir string }

var pluginSyntax = regexp.MustCompile(`^(\w[\w.~/-]*)(?:@(\w[\w.+/-]*)|=(.+))?$`)

// parseGoPlugin parses MODULE, MODULE@VERSION or MODULE=DIRECTORY.
func parseGoPlugin(text string) (p goPlugin, err error) {
	m := pluginSyntax.FindStringSubmatch(text)
	if m == nil {
		return p, fmt.Errorf("%q is not MODULE, MODULE@VERSION or MODULE=DIRECTORY", text)
	}
	p = (goPlugin{Module: m[1], Version: m[2]})
	if m[3] != "" {
		p.Dir, err = filepath.Abs(m[3])
	}
	return p, err
}

// buildOptions say what to build.
type buildOptions struct {
	Plugins []goPlugin
	Source  string // directory with weir's source, which is not modified; if empty, Version is downloaded
	Version string
	Output  string
	Log     io.Writer // gets the messages of the go command
}

// buildWithPlugins writes a weir binary with the plugins.
func buildWithPlugins(ctx context.Context, o buildOptions) (err error) {
	if _, err := exec.LookPath("go"); err != nil {
		return errors.New("cannot find the go command; install Go, or run this command in the golang container image")
	}
	b := &builder{buildOptions: o, ctx: ctx}
	if b.Output, err = filepath.Abs(o.Output); err != nil {
		return err
	}
	if b.temp, err = os.MkdirTemp("", "weir-build-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.temp)
	for _, step := range []func() error{b.findSource, b.writeFiles, b.addModules, b.compile} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

type builder struct {
	buildOptions
	ctx  context.Context
	temp string
}

func (b *builder) path(name string) string { return filepath.Join(b.temp, name) }

func (b *builder) run(args ...string) ([]byte, error) {
	cmd := exec.CommandContext(b.ctx, "go", args...)
	cmd.Dir, cmd.Stderr = cmp.Or(b.Source, b.temp), b.Log
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "CGO_ENABLED="+cmp.Or(os.Getenv("CGO_ENABLED"), "0"))
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("go %s failed: %w", args[0], err)
	}
	return out, err
}

func (b *builder) findSource() (err error) {
	if b.Source != "" {
		b.Source, err = filepath.Abs(b.Source)
		return err
	}
	if b.Version == "unknown" || strings.HasSuffix(b.Version, "dirty") {
		return fmt.Errorf("the version %s of weir cannot be downloaded; name a checkout with --source", b.Version)
	}
	var module struct{ Dir, Error string }
	out, err := b.run("mod", "download", "-json", weirModule+"@"+b.Version)
	if err = cmp.Or(err, json.Unmarshal(out, &module)); err != nil {
		return fmt.Errorf("cannot download weir's source: %s; name a checkout with --source",
			cmp.Or(module.Error, err.Error()))
	}
	b.Source = b.path("source") // the go command allows no overlay in the module cache
	return os.CopyFS(b.Source, os.DirFS(module.Dir))
}

// writeFiles writes copies of go.mod and go.sum, and an overlay that adds a file to the main package.
func (b *builder) writeFiles() error {
	overlay, err := json.Marshal(map[string]map[string]string{
		"Replace": {filepath.Join(b.Source, "cmd", "weir", "plugins_generated.go"): b.path("plugins.go")},
	})
	if err != nil {
		return err
	}
	files := map[string][]byte{"overlay.json": overlay, "plugins.go": registrations(b.Plugins)}
	for _, name := range []string{"go.mod", "go.sum"} {
		if files[name], err = os.ReadFile(filepath.Join(b.Source, name)); err != nil {
			return fmt.Errorf("%s does not contain weir's source: %w", b.Source, err)
		}
	}
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(b.path(name), content, 0o600))
	}
	return err
}

func registrations(plugins []goPlugin) []byte {
	var imports, calls strings.Builder
	for i, p := range plugins {
		fmt.Fprintf(&imports, "import plugin%d %q\n", i, p.Module)
		fmt.Fprintf(&calls, "\tserver.RegisterPlugin(%q, plugin%d.CreateConfig, plugin%[2]d.New)\n", p.Module, i)
	}
	return fmt.Appendf(nil, "package main\n\nimport %q\n%s\nfunc init() {\n%s}\n", weirModule+"/server", &imports, &calls)
}

func (b *builder) addModules() error {
	for _, p := range b.Plugins {
		args := []string{"get", "-modfile", b.path("go.mod"), p.Module + "@" + cmp.Or(p.Version, "latest")}
		if p.Dir != "" {
			args = []string{"mod", "edit", "-replace", p.Module + "=" + p.Dir, b.path("go.mod")}
		}
		if _, err := b.run(args...); err != nil {
			return fmt.Errorf("cannot add %s: %w", p.Module, err)
		}
	}
	return nil
}

func (b *builder) compile() error {
	linker := "-w"
	if b.Source == b.path("source") {
		linker += " -X main.commit=" + b.Version
	}
	_, err := b.run("build", "-trimpath", "-mod=mod", "-modfile", b.path("go.mod"), "-overlay", b.path("overlay.json"),
		"-ldflags", linker, "-o", b.Output, "./cmd/weir")
	return err
}
