package eventloop

import "golang.org/x/sys/unix"

const (
	sshPort     = 22
	sshKeepIdle = 2 * 60 * 60 // seconds; the default of Linux, and so of sshd
)

// delayProbesForSSH lets an idle SSH session outlast a suspended client, which would not reconnect.
func delayProbesForSSH(client, server *Conn) {
	if server.remotePort == sshPort && client.open && client.transport == nil {
		_ = unix.SetsockoptInt(int(client.fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, sshKeepIdle) // or the usual time applies
	}
}
