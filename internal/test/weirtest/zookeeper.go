package weirtest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// ZooKeeperServer is a running ZooKeeper server that decides alone.
type ZooKeeperServer struct {
	*Process
	Addr string // 127.0.0.1:port

	t testing.TB
}

// zooKeeperFiles is where scripts/test-deps.sh unpacks the server.
const zooKeeperFiles = "/opt/weir-test-deps-zookeeper/usr/share/java/"

// ZooKeeper starts a ZooKeeper server. It does not sync to disk, to be fast.
func ZooKeeper(t testing.TB) *ZooKeeperServer {
	t.Helper()
	dir, port := t.TempDir(), FreePort(t)
	z := &ZooKeeperServer{Addr: loopback(port), t: t}
	file := filepath.Join(dir, "zoo.cfg")
	writeFile(t, file, 0o600, fmt.Appendf(nil, "dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n", dir, port))
	var classes []string
	for _, name := range []string{"zookeeper", "zookeeper-jute", "slf4j-api", "metrics-core", "snappy-java"} {
		jar := zooKeeperFiles + name + ".jar"
		if _, err := os.Stat(jar); err != nil {
			t.Fatalf("ZooKeeper is not installed: run scripts/test-deps.sh: %v", err)
		}
		classes = append(classes, jar)
	}
	z.Process = startProcess(t, spec{
		name: "zookeeper " + z.Addr, path: Tool(t, "java"), dir: dir,
		args: []string{
			"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dzookeeper.forceSync=no", "-cp", strings.Join(classes, ":"),
			"org.apache.zookeeper.server.quorum.QuorumPeerMain", file,
		},
		ready: func(ctx context.Context) error { return zooKeeperServes(ctx, z.Addr) },
	})
	return z
}

func zooKeeperServes(ctx context.Context, addr string) error {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && !strings.Contains(string(answer), "Mode: ") {
		err = errors.New("it does not serve yet")
	}
	return err
}

// ZooKeeperClient changes nodes.
type ZooKeeperClient struct {
	t    testing.TB
	conn net.Conn
	sent int32
}

// Client connects as a user, written as NAME:PASSWORD.
func (z *ZooKeeperServer) Client(user string) *ZooKeeperClient {
	z.t.Helper()
	conn, err := net.Dial("tcp", z.Addr)
	if err != nil {
		z.t.Fatal(err)
	}
	z.t.Cleanup(func() { conn.Close() })
	c := &ZooKeeperClient{t: z.t, conn: conn}
	c.write(make([]byte, 12), int32(60_000), make([]byte, 8), string(make([]byte, 16)))
	c.read()
	c.write(int32(-4), int32(100), int32(0), "digest", user)
	c.read()
	return c
}

// Set sets the value of a node. If necessary, it creates the node and those above it.
func (c *ZooKeeperClient) Set(node, value string) {
	c.t.Helper()
	const noNode = -101
	if code := c.do(5, node, value, int32(-1)); code == noNode {
		if above := path.Dir(node); above != "/" && c.do(3, above, []byte{0}) == noNode {
			c.Set(above, "")
		}
		c.must(c.do(1, node, value, int32(1), int32(31), "world", "anyone", int32(0)), "create "+node)
	} else {
		c.must(code, "set "+node)
	}
}

// Delete deletes a node.
func (c *ZooKeeperClient) Delete(node string) {
	c.t.Helper()
	c.must(c.do(2, node, int32(-1)), "delete "+node)
}

// Protect takes the rights of all other users to a node.
func (c *ZooKeeperClient) Protect(node string) {
	c.t.Helper()
	c.must(c.do(7, node, int32(1), int32(31), "auth", "", int32(-1)), "protect "+node)
}

func (c *ZooKeeperClient) must(code int32, what string) {
	c.t.Helper()
	if code != 0 {
		c.t.Fatalf("%s: ZooKeeper answers with error %d", what, code)
	}
}

// do sends a request and returns the error code of the answer.
func (c *ZooKeeperClient) do(kind int32, fields ...any) int32 {
	c.t.Helper()
	c.sent++
	c.write(append([]any{c.sent, kind}, fields...)...)
	answer := c.read()
	return int32(binary.BigEndian.Uint32(answer[12:]))
}

func (c *ZooKeeperClient) write(fields ...any) {
	c.t.Helper()
	packet := make([]byte, 4)
	for _, field := range fields {
		switch v := field.(type) {
		case int32:
			packet = binary.BigEndian.AppendUint32(packet, uint32(v))
		case string:
			packet = append(binary.BigEndian.AppendUint32(packet, uint32(len(v))), v...)
		case []byte:
			packet = append(packet, v...)
		}
	}
	binary.BigEndian.PutUint32(packet, uint32(len(packet)-4))
	if _, err := c.conn.Write(packet); err != nil {
		c.t.Fatal(err)
	}
}

func (c *ZooKeeperClient) read() []byte {
	c.t.Helper()
	if err := c.conn.SetReadDeadline(time.Now().Add(startTimeout)); err != nil {
		c.t.Fatal(err)
	}
	var length [4]byte
	_, err := io.ReadFull(c.conn, length[:])
	answer := make([]byte, binary.BigEndian.Uint32(length[:]))
	if err == nil {
		_, err = io.ReadFull(c.conn, answer)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return answer
}
