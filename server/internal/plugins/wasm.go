//go:build !slim

package plugins

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/plugin/wasm"
)

type wasmModule = wasm.Module

func (c Compiler) wasm(p *config.Plugin, file string, options config.RawOptions) (*Middleware, error) {
	s := &p.Settings
	module, err := c.Cache.modules.get(keyOf(stamp(file), s.MaxMemoryBytes), func() (*wasm.Module, error) {
		code, err := readLarge(file)
		if err != nil {
			return nil, err
		}
		return wasm.Compile(code, s.MaxMemoryBytes)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot load %s: %w", file, err)
	}
	o := wasm.Options{
		Name: c.Name, Config: []byte(options), Timeout: time.Duration(s.Timeout), MaxInstances: s.MaxInstances,
		Env: make(map[string]string), Mounts: make(map[string]fs.FS),
	}
	for _, name := range s.Envs {
		o.Env[name] = os.Getenv(name)
	}
	for _, mount := range s.Mounts {
		host, guest, _ := strings.Cut(strings.TrimSuffix(mount, ":ro"), ":")
		root, err := os.OpenRoot(host) // which also confines symbolic links
		if err != nil {
			return nil, fmt.Errorf("settings.mounts: %w", err)
		}
		o.Mounts[cmp.Or(guest, host)] = root.FS()
	}
	plugin, err := wasm.New(module, o)
	if err != nil {
		return nil, err
	}
	return &Middleware{HTTP: plugin.Middleware(), wasm: plugin}, nil
}
