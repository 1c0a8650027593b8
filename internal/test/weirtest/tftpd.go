package weirtest

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"time"
)

// TFTPD starts a TFTP server at addr that has files, by name, and takes new ones. It needs root.
func TFTPD(t testing.TB, addr string, files map[string]string) *Process {
	t.Helper()
	dir := serverDir(t, "tftpd", nil)
	for name, text := range files {
		writeFile(t, filepath.Join(dir, name), 0o644, []byte(text))
	}
	return startProcess(t, spec{
		name: "tftpd " + addr, path: Tool(t, "in.tftpd"), args: []string{"--foreground", "--address", addr, "--user", "root", "--create", "--secure", dir}, dir: dir,
		ready: func(context.Context) error {
			conn, err := net.ListenPacket("udp", "") // not connected, because the answer comes from another port
			if err != nil {
				return err
			}
			defer conn.Close()
			to, err := net.ResolveUDPAddr("udp", addr)
			if err != nil {
				return err
			}
			if _, err := conn.WriteTo([]byte("\x00\x01none\x00octet\x00"), to); err != nil {
				return err
			}
			if err := conn.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
				return err
			}
			_, _, err = conn.ReadFrom(make([]byte, 512))
			return err
		},
	})
}
