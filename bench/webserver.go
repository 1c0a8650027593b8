package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/weirlb/weir/bench/proc"
)

// webServer is nginx, which responds to each request with webPage.
type webServer struct{ tls bool }

const webPage = "hello"

const webServerConfig = `daemon off;
master_process off;
pid server.pid;
error_log stderr notice;
events { worker_connections 4096; }
http {
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    uwsgi_temp_path temp;
    scgi_temp_path temp;
    access_log off;
    keepalive_requests 1000000000;
    ssl_protocols TLSv1.3;
    ssl_certificate cert.pem;
    ssl_certificate_key key.pem;
    server { listen %s; return 200 %s; }
}
`

func (w webServer) serve(ctx context.Context, s *stage) (*proc.Process, error) {
	if _, err := makeCertificate(s.dir, sniNames[0]); err != nil {
		return nil, err
	}
	listen := s.origins[0]
	if w.tls {
		listen += " ssl"
	}
	config := filepath.Join(s.dir, "server.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, webServerConfig, listen, webPage), 0o644); err != nil {
		return nil, err
	}
	return startServer(ctx, s, "getrlimit", "nginx", "-p", s.dir, "-e", "stderr", "-c", config)
}
