package wasm

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// This file has the functions that guests import. They report errors by panicking, which wazero turns into a trap.

// Constants of the ABI. Trailers are not supported.
const (
	requestKind, responseKind     = 0, 1
	bufferRequest, bufferResponse = 1, 2
)

const (
	none = api.ValueType(0)
	i32  = api.ValueTypeI32
	i64  = api.ValueTypeI64
)

const maxLogMessage = 4096

var hostFunctions = []struct {
	name   string
	params int // all are i32
	result api.ValueType
	run    func(hostCall)
}{
	{"enable_features", 1, i32, func(c hostCall) { c.features |= c.arg(0); c.stack[0] = bufferRequest | bufferResponse }},
	{"get_config", 2, i32, func(c hostCall) { c.output(0, string(c.plugin.options.Config)) }},
	{"log", 3, none, hostCall.log},
	{"log_enabled", 1, i32, hostCall.logEnabled},
	{"get_method", 2, i32, func(c hostCall) { c.output(0, c.r.Method) }},
	{"set_method", 2, none, func(c hostCall) { c.r.Method = c.text(0) }},
	{"get_uri", 2, i32, func(c hostCall) { c.output(0, c.r.URL.RequestURI()) }},
	{"set_uri", 2, none, hostCall.setURI},
	{"get_protocol_version", 2, i32, func(c hostCall) { c.output(0, c.r.Proto) }},
	{"get_source_addr", 2, i32, func(c hostCall) { c.output(0, c.r.RemoteAddr) }},
	{"get_header_names", 3, i64, hostCall.headerNames},
	{"get_header_values", 5, i64, hostCall.headerValues},
	{"set_header_value", 5, none, func(c hostCall) { c.editHeader(http.Header.Set) }},
	{"add_header_value", 5, none, func(c hostCall) { c.editHeader(http.Header.Add) }},
	{"remove_header", 3, none, func(c hostCall) { c.header().Del(c.text(1)) }},
	{"read_body", 3, i64, hostCall.readBody},
	{"write_body", 3, none, hostCall.writeBody},
	{"get_status_code", 0, i32, func(c hostCall) { c.stack[0] = uint64(c.status) }},
	{"set_status_code", 1, none, func(c hostCall) { c.status = int(c.arg(0)) }},
}

func instantiateHost(ctx context.Context, r wazero.Runtime) error {
	host := r.NewHostModuleBuilder("http_handler")
	for _, f := range hostFunctions {
		var results []api.ValueType
		if f.result != none {
			results = append(results, f.result)
		}
		run := api.GoModuleFunc(func(ctx context.Context, guest api.Module, stack []uint64) {
			must(ctx.Err())
			f.run(hostCall{ctx.Value(sessionKey{}).(*session), guest.Memory(), stack})
		})
		params := slices.Repeat([]api.ValueType{i32}, f.params)
		host.NewFunctionBuilder().WithGoModuleFunction(run, params, results).Export(f.name)
	}
	_, err := host.Instantiate(ctx)
	return err
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// hostCall is one call of a host function. The stack has the arguments, and its first element takes the result.
type hostCall struct {
	*session
	memory api.Memory
	stack  []uint64
}

func (c hostCall) arg(i int) uint32 { return uint32(c.stack[i]) }

func (c hostCall) region(offset, size uint32) []byte {
	b, ok := c.memory.Read(offset, size)
	if !ok && size > 0 {
		panic(errors.New("the guest passed an address outside its memory"))
	}
	return b
}

// bytes returns the guest's memory at the offset and size in the arguments i and i+1.
func (c hostCall) bytes(i int) []byte { return c.region(c.arg(i), c.arg(i+1)) }

// text is like bytes, but returns a copy.
func (c hostCall) text(i int) string {
	const overhead = 64 // so that empty header values also reach the limit
	b := c.bytes(i)
	must(c.hold(len(b) + overhead))
	return string(b)
}

// output writes text to the buffer in the arguments i and i+1 if it fits. The result is its length.
func (c hostCall) output(i int, text string) {
	if size := uint32(len(text)); size <= c.arg(i+1) {
		copy(c.region(c.arg(i), size), text)
	}
	c.stack[0] = uint64(len(text))
}

// outputList is output for NUL-terminated strings. The upper half of the result is their number.
func (c hostCall) outputList(i int, list []string) {
	c.output(i, strings.Join(append(slices.Clip(list), ""), "\x00"))
	c.stack[0] |= uint64(len(list)) << 32
}

// level converts the first argument. The ABI's levels are a quarter of slog's, and 3 means none.
func (c hostCall) level() (level slog.Level, enabled bool) {
	level = slog.Level(4 * int32(c.arg(0)))
	return level, level == slog.LevelError ||
		(level < slog.LevelError && c.plugin.log.Load().Enabled(context.Background(), level))
}

func (c hostCall) logEnabled() {
	_, enabled := c.level()
	c.stack[0] = 0
	if enabled {
		c.stack[0] = 1
	}
}

func (c hostCall) log() {
	if level, enabled := c.level(); enabled {
		text := string(c.region(c.arg(1), min(c.arg(2), maxLogMessage)))
		if level == slog.LevelError {
			c.lastError = text
		}
		c.plugin.log.Load().Log(context.Background(), level, "message from a plugin", "text", text)
	}
}

func (c hostCall) setURI() {
	u, err := url.ParseRequestURI("/" + strings.TrimPrefix(c.text(0), "/"))
	must(errors.Unwrap(err)) // without the URI
	c.r.URL = u
}

// header returns the headers that the first argument selects, or nil for trailers.
func (c hostCall) header() http.Header {
	switch c.arg(0) {
	case requestKind:
		return c.r.Header
	case responseKind:
		return c.Header()
	}
	return nil
}

func (c hostCall) namesHost() bool {
	return c.arg(0) == requestKind && bytes.EqualFold(c.bytes(1), []byte("host"))
}

func (c hostCall) headerNames() {
	var names []string
	if c.arg(0) == requestKind {
		names = append(names, "host")
	}
	for _, name := range slices.Sorted(maps.Keys(c.header())) {
		names = append(names, strings.ToLower(name))
	}
	c.outputList(1, names)
}

func (c hostCall) headerValues() {
	if c.namesHost() {
		c.outputList(3, []string{c.r.Host})
	} else {
		c.outputList(3, c.header().Values(string(c.bytes(1))))
	}
}

func (c hostCall) editHeader(edit func(h http.Header, name, value string)) {
	switch {
	case c.header() == nil:
		panic(errors.New("trailers are not supported"))
	case c.namesHost():
		c.r.Host = c.text(3)
	default:
		edit(c.header(), c.text(1), c.text(3))
	}
}

func (c hostCall) readBody() {
	n, err, buffer := 0, io.EOF, c.bytes(1)
	switch {
	case len(buffer) == 0:
		panic(errors.New("read_body needs a buffer"))
	case c.arg(0) == requestKind:
		c.untimed(func() { n, err = io.ReadFull(c.r.Body, buffer) })
	case c.unread != nil:
		n, err = io.ReadFull(c.unread, buffer)
	}
	c.stack[0] = uint64(n)
	if err == io.EOF || err == io.ErrUnexpectedEOF || errors.Is(err, http.ErrBodyReadAfterClose) {
		c.stack[0] |= 1 << 32
	} else {
		must(err)
	}
}

func (c hostCall) writeBody() {
	body, b := &c.written[c.arg(0)], c.bytes(1)
	must(c.hold(len(b)))
	if *body == nil {
		*body = new(bytes.Buffer)
	}
	(*body).Write(b)
}
