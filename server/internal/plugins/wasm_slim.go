//go:build slim

package plugins

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/flavor"
)

type wasmModule struct{}

func (Compiler) wasm(*config.Plugin, string, config.RawOptions) (*Middleware, error) {
	return nil, flavor.Missing("WebAssembly")
}
