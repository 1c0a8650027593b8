package e2e_test

import (
	"bufio"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
)

// Frame types of RFC 6455 section 5.2 that the tests use. None is fragmented.
const (
	textFrame   = 1
	binaryFrame = 2
	closeFrame  = 8
)

// acceptKey returns the Sec-WebSocket-Accept for a client's key (section 4.2.2).
func acceptKey(key string) string {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:])
}

// writeFrame sends a frame, masked as by clients or unmasked as by servers.
func writeFrame(w io.Writer, kind byte, payload []byte, masked bool) error {
	var mask byte
	if masked {
		mask = 0x80
	}
	b := []byte{0x80 | kind}
	switch n := len(payload); {
	case n < 126:
		b = append(b, mask|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, mask|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, mask|127), uint64(n))
	}
	if !masked {
		_, err := w.Write(append(b, payload...))
		return err
	}
	var key [4]byte
	_, _ = rand.Read(key[:]) // never fails
	b = append(b, key[:]...)
	for i, c := range payload {
		b = append(b, c^key[i%4])
	}
	_, err := w.Write(b)
	return err
}

// readFrame reads a frame and unmasks it.
func readFrame(r io.Reader) (kind byte, payload []byte, err error) {
	var b [8]byte
	if _, err := io.ReadFull(r, b[:2]); err != nil {
		return 0, nil, err
	}
	kind, masked, n := b[0]&0x0f, b[1]&0x80 != 0, uint64(b[1]&0x7f)
	switch n {
	case 126:
		_, err = io.ReadFull(r, b[:2])
		n = uint64(binary.BigEndian.Uint16(b[:2]))
	case 127:
		_, err = io.ReadFull(r, b[:8])
		n = binary.BigEndian.Uint64(b[:8])
	}
	if err == nil && n > 1<<24 {
		err = fmt.Errorf("a frame of %d bytes", n)
	}
	var key [4]byte
	if err == nil && masked {
		_, err = io.ReadFull(r, key[:])
	}
	if err != nil {
		return 0, nil, err
	}
	payload = make([]byte, n)
	_, err = io.ReadFull(r, payload)
	for i := range payload {
		payload[i] ^= key[i%4]
	}
	return kind, payload, err
}

// goWebSocket starts a server that echoes frames.
func goWebSocket(t *testing.T) string {
	t.Helper()
	return serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "websocket" {
			http.Error(w, "this wants to be upgraded", http.StatusUpgradeRequired)
			return
		}
		conn, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			acceptKey(r.Header.Get("Sec-WebSocket-Key")))
		for {
			kind, payload, err := readFrame(rw)
			if err != nil || writeFrame(conn, kind, payload, false) != nil || kind == closeFrame {
				return
			}
		}
	})
}

// socket is a connection with data that has already been read.
type socket struct {
	net.Conn
	in *bufio.Reader
}

func (s socket) Read(p []byte) (int, error) { return s.in.Read(p) }

// upgrade opens a WebSocket on a connection. It sends the first frame, of one byte, before the server has agreed.
func upgrade(t *testing.T, conn net.Conn, target string) io.ReadWriteCloser {
	t.Helper()
	const key = "dGhlIHNhbXBsZSBub25jZQ=="
	send(t, conn, "GET "+target+" HTTP/1.1\r\nHost: chat.test\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: "+key+"\r\n\r\n")
	if err := writeFrame(conn, textFrame, []byte("!"), true); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(conn)
	resp, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.Header; resp.StatusCode != 101 || got.Get("Upgrade") != "websocket" || got.Get("Sec-WebSocket-Accept") != acceptKey(key) {
		t.Fatalf("status %d, %v", resp.StatusCode, got)
	}
	if kind, payload, err := readFrame(in); err != nil || kind != textFrame || string(payload) != "!" {
		t.Fatalf("the frame sent ahead comes back as %d %q, %v", kind, payload, err)
	}
	return socket{conn, in}
}
