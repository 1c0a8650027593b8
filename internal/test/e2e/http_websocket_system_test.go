//go:build system

package e2e_test

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// nodeWebSocket starts the same server in Node.
const nodeWebSocket = `
const http = require('http'), crypto = require('crypto');
const [host, port] = process.argv[2].split(':');
function frame(kind, payload) {
  const n = payload.length;
  let head;
  if (n < 126) head = Buffer.from([0x80 | kind, n]);
  else if (n < 65536) { head = Buffer.alloc(4); head[0] = 0x80 | kind; head[1] = 126; head.writeUInt16BE(n, 2); }
  else { head = Buffer.alloc(10); head[0] = 0x80 | kind; head[1] = 127; head.writeBigUInt64BE(BigInt(n), 2); }
  return Buffer.concat([head, payload]);
}
function parse(b) {
  if (b.length < 2) return null;
  let n = b[1] & 0x7f, at = 2;
  if (n === 126) { if (b.length < 4) return null; n = b.readUInt16BE(2); at = 4; }
  else if (n === 127) { if (b.length < 10) return null; n = Number(b.readBigUInt64BE(2)); at = 10; }
  if (b.length < at + 4 + n) return null;
  const key = b.subarray(at, at + 4), payload = Buffer.from(b.subarray(at + 4, at + 4 + n));
  for (let i = 0; i < n; i++) payload[i] ^= key[i % 4];
  return { kind: b[0] & 0x0f, payload, rest: b.subarray(at + 4 + n) };
}
const server = http.createServer((req, res) => { res.statusCode = 426; res.end('this wants to be upgraded\n'); });
server.on('upgrade', (req, socket, first) => {
  const accept = crypto.createHash('sha1').update(req.headers['sec-websocket-key'] + '258EAFA5-E914-47DA-95CA-C5AB0DC85B11').digest('base64');
  socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ' + accept + '\r\n\r\n');
  let held = first;
  const go = () => {
    for (let f; (f = parse(held)); held = f.rest) {
      socket.write(frame(f.kind, f.payload));
      if (f.kind === 8) return socket.end();
    }
  };
  socket.on('data', (b) => { held = Buffer.concat([held, b]); go(); });
  socket.on('error', () => {});
  go();
});
server.listen(port, host);
`

// TestWebSocket echoes frames of all sizes through weir, over HTTP/1.1 and over an HTTP/2 stream.
func TestWebSocket(t *testing.T) {
	t.Parallel()
	servers := map[string]string{"go": goWebSocket(t), "node": weirtest.Node(t, nodeWebSocket).Addr}
	for _, tt := range []struct {
		proto, server string
		status        int
		open          func(t *testing.T, conn net.Conn, target string) io.ReadWriteCloser
	}{
		{"HTTP/1.1", "go", 101, upgrade}, {"HTTP/1.1", "node", 101, upgrade},
		{"HTTP/2.0", "go", 200, connectStream}, {"HTTP/2.0", "node", 200, connectStream},
	} {
		t.Run(tt.proto+" to "+tt.server, func(t *testing.T) {
			t.Parallel()
			log := filepath.Join(t.TempDir(), "access.log")
			w := weirtest.Weir(t, "accessLog: { path: "+log+" }\n"+site("", "", servers[tt.server]))
			addr := addressOf(t, w, "web")
			if status, body := fetch(t, browser(t), "http://"+addr+"/plain"); status != 426 || !strings.Contains(body, "upgraded") {
				t.Errorf("without an upgrade: status %d, %q", status, body)
			}
			conn := tt.open(t, dial(t, addr), "/socket")
			sent := 0
			for _, size := range []int{0, 5, 125, 126, 65535, 65536, 1 << 20} {
				load := make([]byte, size)
				_, _ = rand.Read(load) // never fails
				for _, kind := range []byte{textFrame, binaryFrame} {
					go func() { _ = writeFrame(conn, kind, load, true) }()
					got, back, err := readFrame(conn)
					if err != nil || got != kind || !bytes.Equal(back, load) {
						t.Fatalf("a frame of kind %d and %d bytes comes back as %d and %d, %v", kind, size, got, len(back), err)
					}
					sent += size
				}
			}
			if err := writeFrame(conn, closeFrame, []byte{3, 232}, true); err != nil {
				t.Fatal(err)
			}
			if kind, code, err := readFrame(conn); err != nil || kind != closeFrame || !bytes.Equal(code, []byte{3, 232}) {
				t.Errorf("the close frame is %d, %v, %v", kind, code, err)
			}
			if rest, err := io.ReadAll(conn); err != nil || len(rest) > 0 {
				t.Errorf("the connection ends with %q, %v", rest, err)
			}
			conn.Close()
			r := awaitRequest(t, log, "/socket")
			if r.DownstreamStatus != tt.status || r.OriginStatus != 101 || r.RequestProtocol != tt.proto || r.RequestMethod != "GET" || r.Reason != "done" ||
				r.RequestContentSize < int64(sent) || r.DownstreamContentSize < int64(sent) {
				t.Errorf("of %d bytes the log says %+v", sent, r)
			}
		})
	}
}

// connectStream opens a WebSocket on a stream of an HTTP/2 connection (RFC 8441), in the same way.
func connectStream(t *testing.T, conn net.Conn, target string) io.ReadWriteCloser {
	t.Helper()
	f := newFrames(t, conn)
	s := f.stream(1)
	f.ask(1, false, ":method", "CONNECT", ":protocol", "websocket", ":scheme", "http", ":authority", "chat.test", ":path", target,
		"sec-websocket-version", "13")
	if err := writeFrame(s, textFrame, []byte("!"), true); err != nil {
		t.Fatal(err)
	}
	if kind, payload, err := readFrame(s); err != nil || kind != textFrame || string(payload) != "!" || s.status != "200" {
		t.Fatalf("status %s, the frame sent ahead comes back as %d %q, %v", s.status, kind, payload, err)
	}
	return s
}
