package e2e_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The guests are assembled here, because compiling Go for WebAssembly would build the runtime again.

// guestImports are the name, the number of parameters and the result type of host functions.
var guestImports = [][3]string{
	{"enable_features", "1", "\x7f"}, {"get_config", "2", "\x7f"}, {"get_uri", "2", "\x7f"}, {"set_uri", "2", ""},
	{"get_header_values", "5", "\x7e"}, {"set_header_value", "5", ""}, {"read_body", "3", "\x7e"}, {"write_body", "3", ""},
	{"set_status_code", "1", ""},
}

// guestData is at address 0. guestBuffer is a free address.
const guestData, guestBuffer = "x-a/new", 1000

// Instructions.
const wasmDrop, wasmToI32, wasmTrap, wasmNext, wasmStop = "\x1a", "\xa7", "\x00", "\x42\x01", "\x42\x00"

// hostCall returns a call. An argument is a number below 8192, or instructions.
func hostCall(name string, args ...any) (code string) {
	for _, arg := range args {
		if n, ok := arg.(int); ok {
			arg = string([]byte{0x41, byte(n) | 0x80, byte(n >> 7)})
		}
		code += arg.(string)
	}
	return code + "\x10" + string(rune(slices.IndexFunc(guestImports, func(f [3]string) bool { return f[0] == name })))
}

// assembleGuest returns a module with the given bodies of handle_request and handle_response.
func assembleGuest(onRequest, onResponse string) []byte {
	number := func(n int) string { return string(binary.AppendUvarint(nil, uint64(n))) }
	sized := func(s string) string { return number(len(s)) + s }
	section := func(id int, items ...string) string {
		return number(id) + sized(number(len(items))+strings.Join(items, ""))
	}
	types, imports := []string{"\x60\x00\x01\x7e", "\x60\x02\x7f\x7f\x00"}, []string{}
	for _, f := range guestImports {
		imports = append(imports, sized("http_handler")+sized(f[0])+"\x00"+number(len(types)))
		types = append(types, "\x60"+sized(strings.Repeat("\x7f", int(f[1][0]-'0')))+sized(f[2]))
	}
	return []byte("\x00asm\x01\x00\x00\x00" + section(1, types...) + section(2, imports...) + section(3, "\x00", "\x01") +
		section(4, "\x70\x00\x00") + section(5, "\x00\x01") + section(7, sized("memory")+"\x02\x00", sized("handle_request")+"\x00"+number(len(imports)),
		sized("handle_response")+"\x00"+number(len(imports)+1)) +
		section(10, sized("\x00"+onRequest+"\x0b"), sized("\x00"+onResponse+"\x0b")) + section(11, "\x00\x41\x00\x0b"+sized(guestData)))
}

func TestWasmPlugins(t *testing.T) {
	t.Parallel()
	copyBody := func(kind, size int) string {
		return hostCall("write_body", kind, guestBuffer, hostCall("read_body", kind, guestBuffer, size)+wasmToI32)
	}
	forever := func(code string) string { return "\x03\x40" + code + "\x0c\x00\x0b" }
	const trapIfRefused = "\x41\x7f\x46\x04\x40" + wasmTrap + "\x0b"
	grow := func(pages string) string { return "\x41" + pages + "\x40\x00" + trapIfRefused }
	growTable := func(entries string) string { return "\xd0\x70\x41" + entries + "\xfc\x0f\x00" + trapIfRefused }
	plugins, middlewares := "\n", map[string]string{}
	for name, code := range map[string][2]string{
		"edit": {
			hostCall("set_header_value", 0, 0, 3, guestBuffer, hostCall("get_config", guestBuffer, 99)) + hostCall("set_uri", 3, 4) + wasmNext,
			hostCall("set_header_value", 1, 0, 3, guestBuffer, hostCall("get_uri", guestBuffer, 99)),
		},
		"deny": {hostCall("set_status_code", 401) +
			hostCall("write_body", 1, guestBuffer, hostCall("get_header_values", 0, 0, 3, guestBuffer, 99)+wasmToI32) + wasmStop, wasmTrap},
		"request":  {copyBody(0, 2) + wasmNext},
		"response": {hostCall("enable_features", 2) + wasmDrop + wasmNext, copyBody(1, 3) + hostCall("write_body", 1, 0, 3)},
		"trap":     {wasmNext, wasmTrap},
		"spin":     {forever("") + wasmNext},
		"small":    {grow("\x01") + growTable("\x01") + wasmNext},
		"table":    {growTable("\x80\x80\x80\x01") + wasmNext},
		"large":    {grow("\x20") + wasmNext},
		"flood":    {forever(hostCall("write_body", 1, 0, 8000)) + wasmStop},
		"outside":  {hostCall("write_body", 1, "\x41\x7f", 10) + wasmStop},
		"invalid":  {wasmDrop},
	} {
		timeout := "1m"
		if name == "spin" {
			timeout = "500ms"
		}
		plugins += fmt.Sprintf("    %s: { wasmFile: %s, settings: { maxMemoryBytes: 1MiB, maxInstances: 1, timeout: %s } }\n",
			name, pluginFile(t, t.TempDir()+"/plugin.wasm", assembleGuest(code[0], code[1])), timeout)
		middlewares[name] = "plugin: { " + name + ": { a: 1 } }"
	}
	w := weirtest.Weir(t, pluginConfig(t, plugins, middlewares))
	checkPluginCases(t, addressOf(t, w, "web"), []pluginCase{
		{"edit", "", "", `X-A: {"a":1}`}, {"edit", "", "", "GET /new "}, {"edit", "", "", "X-A: /new"},
		{"deny", "", "", " 401 "}, {"deny", "X-A: 1\r\nX-A: 2", "", "\r\n\r\n1\x002\x00"},
		{"request", "", "abcdef", "Content-Length: 2\r"}, {"response", "", "", "\r\n\r\nGETx-a"},
		{"spin", "", "", " 500 "}, {"trap", "", "", " 500 "}, {"trap", "", "", " 500 "}, {"small", "", "", " 200 "},
		{"table", "", "", " 500 "}, {"large", "", "", " 500 "}, {"flood", "", "", " 500 "}, {"outside", "", "", " 500 "}, {"invalid", "", "", " 503 "},
	})
	awaitLogged(t, w.Log, "exceeded its time limit of 500ms")
}
