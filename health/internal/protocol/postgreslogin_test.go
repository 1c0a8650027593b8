package protocol

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// postgresLoginServer declines TLS and sends one reply to each message of a login. In a reply, NONCE is the client's.
func postgresLoginServer(replies ...string) func(net.Conn) {
	return func(conn net.Conn) {
		_, _ = io.CopyN(io.Discard, conn, 8)
		_, _ = io.WriteString(conn, "N")
		var size uint32
		_ = binary.Read(conn, binary.BigEndian, &size)
		_, _ = io.CopyN(io.Discard, conn, int64(size)-4)
		nonce := ""
		for _, reply := range replies {
			if challenge, ok := strings.CutPrefix(reply, "r=NONCE"); ok {
				reply = postgresMessage('R', "\x00\x00\x00\x0br="+nonce+challenge)
			}
			_, _ = io.WriteString(conn, reply)
			_, body, _ := readPostgresMessage(conn)
			_, nonce, _ = strings.Cut(string(body), ",r=")
		}
	}
}

func TestPostgresLoginFailures(t *testing.T) {
	method := func(kind byte, data string) string { return postgresMessage('R', "\x00\x00\x00"+string(kind)+data) }
	scram, admitted := method(10, "SCRAM-SHA-256\x00\x00"), method(0, "")+postgresMessage('Z', "I")
	notice := postgresMessage('N', "Mx\x00\x00")
	const challenge = "r=NONCEx,s=c2FsdA==,i="
	for name, tt := range map[string]struct {
		replies  []string
		want     string
		rejected bool
	}{
		"MD5":                 {[]string{method(5, "salt"), admitted}, "", false},
		"cleartext":           {[]string{method(3, "")}, "only over TLS with a verified certificate", true},
		"GSSAPI":              {[]string{method(7, "")}, "method 7", true},
		"other mechanism":     {[]string{method(10, "OAUTHBEARER\x00\x00")}, "SCRAM-SHA-256", true},
		"too many iterations": {[]string{scram, challenge + "1000001"}, "the limit is 1000000", true},
		"no proof":            {[]string{scram, challenge + "1", admitted}, "authentication failed", true},
		"wrong proof":         {[]string{scram, challenge + "1", method(12, "v=AAAA") + admitted}, "Signature", true},
		"wrong password":      {[]string{scram, postgresErrorMessage("28P01", "not secret")}, "not [password]", true},
		"stopping":            {[]string{postgresErrorMessage("57P03", "shutting down")}, "57P03", false},
		"long message":        {[]string{"R\x00\x00\x40\x01"}, "not PostgreSQL", false},
		"malformed message":   {[]string{postgresMessage('K', "")}, "not PostgreSQL", false},
		"endless notices":     {[]string{strings.Repeat(notice, 101)}, "100 messages", false},
		"closed":              {nil, "EOF", false},
	} {
		t.Run(name, func(t *testing.T) {
			server := weirtest.Serve(t, postgresLoginServer(tt.replies...))
			l, err := newPostgresLogin(target{secret: "secret"}, Login{Password: "secret"})
			check(t, err, "")
			c, err := l.connect(t.Context(), Request{Addr: netip.MustParseAddrPort(server.Addr)})
			check(t, err, tt.want)
			if errors.Is(err, failure.ErrRoleUnknown) != tt.rejected {
				t.Errorf("%v: want rejected = %t", err, tt.rejected)
			}
			if c != nil {
				c.conn.Close()
			}
		})
	}
}

// scriptedConn reads fixed bytes, and discards what is written.
type scriptedConn struct {
	net.Conn
	script io.Reader
}

func (c scriptedConn) Read(b []byte) (int, error) { return c.script.Read(b) }
func (scriptedConn) Write(b []byte) (int, error)  { return len(b), nil }

func FuzzPostgresLogin(f *testing.F) {
	admitted := postgresMessage('R', "\x00\x00\x00\x00")
	f.Add(admitted + postgresMessage('S', "a\x00b\x00") + postgresMessage('K', "12345678") + postgresMessage('Z', "I"))
	f.Add(postgresMessage('R', "\x00\x00\x00\x0aSCRAM-SHA-256\x00\x00") + postgresMessage('v', "12345678"))
	f.Fuzz(func(t *testing.T, script string) {
		socket := &lentConn{Conn: scriptedConn{script: strings.NewReader(script)}}
		err := (&postgresLoginGuard{login: postgresLogin{user: "weir", password: "secret"}, conn: socket, socket: socket}).logIn()
		if err == nil && !strings.Contains(script, admitted) {
			t.Fatal("the login has succeeded without AuthenticationOk")
		}
	})
}

func TestPgconnIgnoresTheEnvironment(t *testing.T) {
	home := t.TempDir()
	check(t, os.Mkdir(filepath.Join(home, ".postgresql"), 0o700), "")
	for _, name := range []string{"root.crt", "postgresql.crt", "postgresql.key"} {
		check(t, os.WriteFile(filepath.Join(home, ".postgresql", name), []byte("damaged"), 0o600), "")
	}
	t.Setenv("HOME", home)
	for _, name := range []string{"PGSERVICE", "PGOPTIONS", "PGCHANNELBINDING", "PGTARGETSESSIONATTRS", "PGPORT"} {
		t.Setenv(name, "invalid")
	}
	config, err := parsePgconnDefaults()
	check(t, err, "")
	if diff := cmp.Diff(map[string]string{"application_name": "weir"}, config.RuntimeParams); diff != "" {
		t.Errorf("parameters (-want +got):\n%s", diff)
	}
	if config.TLSConfig != nil || len(config.Fallbacks) > 0 {
		t.Error("pgconn would negotiate TLS, or connect twice")
	}
	if os.Getenv("PGSERVICE") != "invalid" {
		t.Error("the environment was not restored")
	}
}
