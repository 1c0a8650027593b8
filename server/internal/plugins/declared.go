package plugins

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/l7/exchange"
)

// GoPlugin is a Traefik plugin that is compiled in.
type GoPlugin struct {
	CreateConfig func() any
	New          func(ctx context.Context, next http.Handler, config any, name string) (http.Handler, error)
}

// goPlugins is written only by init functions. Its keys are module paths in lower case.
var goPlugins = make(map[string]GoPlugin)

// Register makes a plugin available. It must be called from an init function.
func Register(module string, p GoPlugin) { goPlugins[strings.ToLower(module)] = p }

// declared creates a middleware with a plugin from the section experimental.
func (c Compiler) declared(p *config.Plugin, options config.RawOptions) (*Middleware, error) {
	if g, ok := goPlugins[strings.ToLower(p.ModuleName)]; ok && p.WasmFile == "" {
		return c.cached(func() (*Middleware, error) { return g.create(c.Name, options) }, p.ModuleName, options)
	}
	dir := filepath.Join("plugins-local", "src", p.ModuleName)
	if file := cmp.Or(p.WasmFile, localWasmFile(dir)); file != "" {
		if c.Config.HasTraefikDefaults() {
			options = withTextValues(options)
		}
		return c.cached(func() (*Middleware, error) { return c.wasm(p, file, options) }, p, options, stamp(file))
	}
	source := p.ModuleName
	if p.Version != "" {
		source += "@" + p.Version
	} else if _, err := os.Stat(dir); err == nil {
		source += "=" + dir
	}
	return nil, fmt.Errorf("this binary does not have the plugin; add it with: weir build --with %s "+
		"(for a WebAssembly plugin, set wasmFile next to its moduleName)", source)
}

// withTextValues converts the numbers and booleans in maps to text, which is how Traefik passes them to WebAssembly.
func withTextValues(options config.RawOptions) config.RawOptions {
	var values any
	d := json.NewDecoder(strings.NewReader(string(options)))
	d.UseNumber()
	_ = d.Decode(&values) // package config has encoded them
	convertToText(values)
	text, _ := json.Marshal(values)
	return config.RawOptions(text)
}

func convertToText(value any) {
	list, _ := value.([]any)
	for _, element := range list {
		convertToText(element)
	}
	entries, _ := value.(map[string]any)
	for key, inner := range entries {
		switch inner.(type) {
		case bool, json.Number:
			entries[key] = fmt.Sprint(inner)
		default:
			convertToText(inner)
		}
	}
}

// startTimeout limits the function New of a plugin, which delays every change of the configuration.
const startTimeout = 30 * time.Second

func (g GoPlugin) create(name string, options config.RawOptions) (*Middleware, error) {
	ctx, cancel := context.WithCancel(context.Background())
	m, done := new(Middleware), make(chan error, 1)
	runtime.AddCleanup(m, func(cancel context.CancelFunc) { cancel() }, cancel)
	go func() { done <- panics.Catch(func() error { return g.start(ctx, m, name, options) }) }()
	var err error
	select {
	case err = <-done:
	case <-time.After(startTimeout):
		err = fmt.Errorf("the plugin did not start within %s", startTimeout)
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return m, nil
}

func (g GoPlugin) start(ctx context.Context, m *Middleware, name string, options config.RawOptions) error {
	settings := g.CreateConfig()
	unused, err := decodeOptions(options, settings)
	if err != nil {
		return err
	}
	slices.Sort(unused)
	if len(unused) > 0 {
		m.Warning = "the plugin ignores the unknown options " + strings.Join(unused, ", ")
	}
	h, err := g.New(ctx, exchange.NextHandler(), settings, name)
	if err == nil && h == nil {
		return errors.New("the plugin returned no handler")
	}
	m.HTTP = exchange.Wrap(name, h)
	return err
}

// decodeOptions fills a plugin's configuration by Traefik's rules: keys are field names in any letter case, text is
// converted to the type of its field, and commas separate the elements of a list.
func decodeOptions(options config.RawOptions, into any) (unused []string, err error) {
	var values map[string]any
	if err := json.Unmarshal([]byte(options), &values); err != nil {
		return nil, err
	}
	var result mapstructure.Metadata
	d, err := mapstructure.NewDecoder(&mapstructure.DecoderConfig{
		Result: into, Metadata: &result, WeaklyTypedInput: true,
		DecodeHook: mapstructure.ComposeDecodeHookFunc(mapstructure.StringToWeakSliceHookFunc(","), boolToText),
	})
	if err == nil {
		err = d.Decode(values)
	}
	if err != nil {
		return nil, errors.New(strings.Join(strings.Fields(err.Error()), " "))
	}
	return result.Unused, nil
}

// boolToText keeps true from becoming "1".
func boolToText(from, to reflect.Kind, value any) (any, error) {
	if from == reflect.Bool && to == reflect.String {
		return fmt.Sprint(value), nil
	}
	return value, nil
}

// localWasmFile returns the module that the manifest in a directory names, or "" if there is none.
func localWasmFile(dir string) string {
	var manifest struct {
		Runtime  string
		WasmPath string `yaml:"wasmPath"`
	}
	text, err := textfile.Read(filepath.Join(dir, ".traefik.yml"), textfile.MaxSize)
	if err != nil || yaml.Unmarshal(text, &manifest) != nil || manifest.Runtime != "wasm" {
		return ""
	}
	return filepath.Join(dir, filepath.Clean("/"+cmp.Or(manifest.WasmPath, "plugin.wasm")))
}
