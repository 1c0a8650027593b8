package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"time"

	"golang.org/x/sys/unix"
)

const (
	sniName  = "bench.test"
	sniRelay = "weir, relay"
)

const weirSNI = `admin: { address: "127.0.0.1:9901" }
entryPoints: { tcp: { address: "198.18.0.1:5400", forwarding: %s } }
tcp:
  routers: { tcp: { rule: "HostSNI(` + "`bench.test`" + `)", tls: { passthrough: true }, service: server } }
  services: { server: { loadBalancer: { servers: [ { address: "198.18.1.2:5401" } ] } } }
`

const nginxSNI = `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
daemon off; worker_processes 1; pid nginx.pid; error_log stderr crit;
events { worker_connections 4096; }
stream {
  upstream origin { server 198.18.1.2:5401; }
  map $ssl_preread_server_name $target { bench.test origin; }
  server { listen 198.18.0.1:5400; ssl_preread on; proxy_buffer_size 64k; proxy_pass $target; }
}`

const haproxySNI = `defaults
  timeout connect 1s
  timeout client 1d
  timeout server 1d
  option splice-auto
frontend tcp
  bind 198.18.0.1:5400
  tcp-request inspect-delay 5s
  tcp-request content accept if { req.ssl_hello_type 1 }
  use_backend origin if { req.ssl_sni bench.test }
backend origin
  server s 198.18.1.2:5401
`

// bySNI compares ways that route by the server name in a ClientHello.
var bySNI = forwardTable{
	name: "sni", reference: sniRelay, serverName: sniName,
	ways: []way{
		{name: routed, direct: true},
		{name: "weir, offloaded", program: "weir", args: []string{"run", "-c"}, config: fmt.Sprintf(weirSNI, "kernel"),
			offloads: true},
		{name: sniRelay, program: "weir", args: []string{"run", "-c"}, config: fmt.Sprintf(weirSNI, "relay")},
		{name: "nginx", program: "nginx", args: []string{"-p", ".", "-c"}, config: nginxSNI},
		{name: "HAProxy", program: "haproxy", args: []string{"-f"}, config: haproxySNI},
	},
	works: []forwardWork{
		forwardWorks[1], {title: "1 MiB download", step: (*forwardLoad).download, turn: 8 * time.Millisecond},
		forwardWorks[2],
	},
}

// privateBPFFS returns a BPF file system that is mounted nowhere, so that a killed weir leaves no pins.
func privateBPFFS() (*os.File, error) {
	fs, err := unix.Fsopen("bpf", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fs)
	if err := unix.FsconfigCreate(fs); err != nil {
		return nil, err
	}
	fd, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	return os.NewFile(uintptr(fd), fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd)), err
}

// reportOffloads prints how many connections weir has offloaded and relayed.
func reportOffloads(out io.Writer) error {
	conn, err := net.Dial("tcp", "127.0.0.1:9901")
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(startLimit))
	fmt.Fprint(conn, "GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n")
	text, err := io.ReadAll(conn)
	for _, line := range regexp.MustCompile(`(?m)^weir_offload_\w+_total\S* [1-9].*`).FindAll(text, -1) {
		fmt.Fprintf(out, "%s\n", line)
	}
	return err
}
