// Package wasm runs WebAssembly middlewares that use the HTTP handler ABI of http-wasm.io.
//
// A guest has no network, and only the environment variables and read-only directories that its Options list. Nothing
// in this package needs closing: the garbage collector frees modules and instances.
package wasm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"github.com/weirlb/weir/internal/memory"
)

const pageSize = 64 << 10

// Module is compiled code, which several plugins may share.
type Module struct {
	runtime  wazero.Runtime
	compiled wazero.CompiledModule
}

// Compile compiles a guest. maxMemory limits the memory of each instance, in bytes.
func Compile(code []byte, maxMemory int) (m *Module, err error) {
	if code, err = limitTables(code); err != nil {
		return nil, err
	}
	ctx := context.Background()
	config := wazero.NewRuntimeConfig().WithMemoryLimitPages(uint32(maxMemory / pageSize)).WithCloseOnContextDone(true)
	m = &Module{runtime: wazero.NewRuntimeWithConfig(ctx, config)}
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, m.runtime); err != nil {
		return nil, err
	}
	if err := instantiateHost(ctx, m.runtime); err != nil {
		return nil, err
	}
	if m.compiled, err = m.runtime.CompileModule(ctx, code); err != nil {
		return nil, err
	}
	if m.compiled.ExportedMemories()["memory"] == nil || !m.exports("handle_request", 0, i64) ||
		!m.exports("handle_response", 2) {
		return nil, errors.New("not an http-wasm guest: it must export memory, handle_request and handle_response")
	}
	return m, nil
}

func (m *Module) exports(name string, params int, results ...api.ValueType) bool {
	f := m.compiled.ExportedFunctions()[name]
	return f != nil && len(f.ParamTypes()) == params && slices.Equal(f.ResultTypes(), results)
}

// Options configure a plugin.
type Options struct {
	Name         string
	Config       []byte // for get_config
	Env          map[string]string
	Mounts       map[string]fs.FS // by the guest's path
	Timeout      time.Duration    // for each call of the guest, and for the wait for an instance
	MaxInstances int
}

// Plugin is a module with a configuration. An instance serves one request at a time.
type Plugin struct {
	module  *Module
	options Options
	config  wazero.ModuleConfig
	log     atomic.Pointer[slog.Logger]
	busy    chan struct{} // has an element for each instance in use
	idle    chan *instance
	noBase  chan struct{} // has an element while the base instance is missing; see admit
	size    atomic.Int64  // bytes of the instance that was last used
}

// instance is a running guest.
type instance struct {
	module                api.Module
	onRequest, onResponse api.Function
	features              uint32 // enabled while the guest started
	charge                charge
}

// New starts the first instance, so that the guest can reject its configuration.
func New(m *Module, o Options) (*Plugin, error) {
	mounts := wazero.NewFSConfig()
	for path, dir := range o.Mounts {
		mounts = mounts.WithFSMount(dir, path)
	}
	p := &Plugin{
		module: m, options: o, busy: make(chan struct{}, o.MaxInstances), idle: make(chan *instance, o.MaxInstances),
		noBase: make(chan struct{}, 1),
	}
	p.SetLog(slog.New(slog.DiscardHandler))
	p.config = wazero.NewModuleConfig().WithName("").WithStartFunctions("_start", "_initialize").WithFSConfig(mounts).
		WithSysWalltime().WithSysNanotime().WithRandSource(rand.Reader).
		WithNanosleep(func(ns int64) { time.Sleep(min(time.Duration(ns), o.Timeout)) })
	for name, value := range o.Env {
		p.config = p.config.WithEnv(name, value)
	}
	first, err := p.instantiate()
	if err != nil {
		return nil, err
	}
	p.size.Store(int64(first.module.Memory().Size()))
	p.idle <- first
	runtime.AddCleanup(p, func(idle chan *instance) { // the module, which may live on, refers to its instances
		for len(idle) > 0 {
			(<-idle).close()
		}
	}, p.idle)
	return p, nil
}

// SetLog sets the logger for the guest's messages.
func (p *Plugin) SetLog(log *slog.Logger) { p.log.Store(log.With("middleware", p.options.Name)) }

func (i *instance) close() {
	_ = i.module.Close(context.Background())
	i.charge.set(0)
}

// startupFactor is how much longer than a call the start of an instance may take.
const startupFactor = 10

func (p *Plugin) instantiate() (*instance, error) {
	s := &session{plugin: p}
	var m api.Module
	err := s.limit(startupFactor*p.options.Timeout, func(ctx context.Context) (err error) {
		if m, err = p.module.runtime.InstantiateModule(ctx, p.module.compiled, p.config); err == nil && m.IsClosed() {
			err = errors.New("it exited; build it with -buildmode=c-shared")
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot start the WebAssembly plugin: %w", err)
	}
	return &instance{
		module: m, features: s.features,
		onRequest: m.ExportedFunction("handle_request"), onResponse: m.ExportedFunction("handle_response"),
	}, nil
}

var errBusy = errors.New("all instances of the WebAssembly plugin are busy; raise its maxInstances or the memory limit")

func (p *Plugin) acquire(ctx context.Context, budget *memory.Budget) (i *instance, err error) {
	timeout := time.After(p.options.Timeout)
	select {
	case p.busy <- struct{}{}:
	case <-timeout:
		return nil, errBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case i := <-p.idle:
		return i, nil
	default:
	}
	c, ok := p.admit(budget)
	if !ok {
		select {
		case i := <-p.idle:
			return i, nil
		case <-p.noBase: // this request starts the replacement
		case <-timeout:
			err = errBusy
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err == nil {
		if i, err = p.instantiate(); err == nil {
			i.charge = c
			return i, nil
		}
		p.dismiss(&c)
	}
	<-p.busy
	return nil, err
}

// release returns an instance. One that has failed is in an unknown state, and is not used again.
func (p *Plugin) release(i *instance, failed bool) {
	if !failed {
		size := i.module.Memory().Size()
		p.size.Store(int64(size))
		i.charge.set(int(size))
	}
	if failed || i.charge.tooCostly() {
		i.close()
		p.dismiss(&i.charge)
	} else {
		p.idle <- i
	}
	<-p.busy
}

// limit runs guest code, and stops it after d.
func (s *session) limit(d time.Duration, run func(context.Context) error) error {
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), sessionKey{}, s))
	s.deadline, s.timer = time.Now().Add(d), time.AfterFunc(d, cancel)
	err := run(ctx)
	s.timer.Stop()
	if ctx.Err() != nil {
		return fmt.Errorf("the guest exceeded its time limit of %s", d)
	} else if err == nil {
		return nil
	}
	message, _, _ := strings.Cut(err.Error(), "\n") // without the stack traces
	if s.lastError != "" {
		message += "; it logged: " + s.lastError
	}
	return errors.New(message)
}

// untimed runs f, which waits for the client, without counting the time against the guest.
func (s *session) untimed(f func()) {
	left := time.Until(s.deadline)
	s.timer.Stop()
	f()
	s.deadline = time.Now().Add(left)
	s.timer.Reset(left)
	if left <= 0 {
		panic(context.DeadlineExceeded)
	}
}
