package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Sockets from systemd replace the addresses of their entrypoints, also after an upgrade and a reload.
func TestSocketActivation(t *testing.T) {
	t.Parallel()
	stream, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	datagrams, err := net.ListenUDP("udp", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer datagrams.Close()
	dir, admin := t.TempDir(), weirtest.FreeAddr(t)
	tcpServer, udpServer := weirtest.Serve(t, weirtest.Echo), weirtest.EchoUDP(t)
	configure := func(port int) {
		config := fmt.Appendf(nil, `
admin: { address: %q }
entryPoints: { stream: { address: "127.0.0.1:%d" }, datagrams: { address: "127.0.0.1:%[2]d/udp" } }
tcp:
  routers: { echo: { rule: 'HostSNI("*")', service: echo } }
  services: { echo: { loadBalancer: { servers: [{ address: %q }] } } }
udp:
  routers: { echo: { service: echo } }
  services: { echo: { loadBalancer: { servers: [{ address: %q }] } } }
`, admin, port, tcpServer.Addr, udpServer.Addr)
		if err := errors.Join(os.WriteFile(dir+"/next", config, 0o600), os.Rename(dir+"/next", dir+"/weir.yaml")); err != nil {
			t.Fatal(err)
		}
	}
	configure(1)
	startActivated(t, dir, "stream:datagrams", stream, datagrams)
	check := func(when string) {
		t.Helper()
		if got := roundTripOnce("tcp", stream.Addr().String(), time.Minute); got != "ping" {
			t.Fatalf("TCP %s: %s", when, got)
		}
		// The response must come from the address that the client has used.
		addr := fmt.Sprint("127.0.0.2:", datagrams.LocalAddr().(*net.UDPAddr).Port)
		weirtest.Eventually(t, time.Minute, func() bool { return roundTripOnce("udp", addr, time.Second) == "ping" }, "UDP "+when)
	}
	check("at the start")
	weirtest.Eventually(t, time.Minute, func() bool {
		_, err := weirtest.TryRun(t, weirtest.Binary(t), "health", "--admin", admin)
		return err == nil
	}, "weir is ready")
	weirtest.Run(t, weirtest.Binary(t), "upgrade", "--admin", admin)
	check("after an upgrade")
	configure(2)
	weirtest.Run(t, weirtest.Binary(t), "reload", "--admin", admin)
	check("after a reload")
}

// startActivated starts weir with sockets, as systemd does. The configuration is weir.yaml in dir.
func startActivated(t *testing.T, dir, names string, sockets ...interface{ File() (*os.File, error) }) {
	t.Helper()
	cmd := exec.Command("sh", "-c", `LISTEN_PID=$$ exec "$0" run -c weir.yaml`, weirtest.Binary(t))
	cmd.Env = append(os.Environ(), fmt.Sprint("LISTEN_FDS=", len(sockets)), "LISTEN_FDNAMES="+names, "STATE_DIRECTORY="+dir)
	cmd.Stderr = io.MultiWriter(t.Output(), weirtest.WatchPanics(t))
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	for _, s := range sockets {
		f, err := s.File()
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // includes the successor
		_ = cmd.Wait()
	})
}

// roundTripOnce sends "ping" on a new connection, and returns four bytes of the response, or the error.
func roundTripOnce(network, addr string, timeout time.Duration) string {
	conn, err := net.Dial(network, addr)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(timeout))
	fmt.Fprint(conn, "ping")
	response := make([]byte, 4)
	if _, err := io.ReadFull(conn, response); err != nil {
		return err.Error()
	}
	return string(response)
}
