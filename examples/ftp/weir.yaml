# FTP servers with the same files. Transfers are passive: the client connects to a second port, which must lead to the same server.
# vsftpd: pasv_min_port=30000, pasv_max_port=30099, pasv_address=ADDRESS OF WEIR. Also with TLS.
entryPoints:
  control:   { address: ":21" }
  transfers: { address: ":30000-30099" }

tcp:
  routers:
    all: { rule: "HostSNI(`*`)", service: files }

  services:
    files:
      loadBalancer:
        strategy: hrw  # by the client's address
        keepPort: true # port 30007 leads to port 30007
        servers: [ { address: "10.0.0.1:21" }, { address: "10.0.0.2:21" } ]
        healthCheck: { type: tcp, expect: "220 ", interval: 5s, timeout: 5s }
