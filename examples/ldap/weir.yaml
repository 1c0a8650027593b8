# Directory servers with the same content, such as OpenLDAP's with syncrepl. Clients may use StartTLS.
# For port 636, add tls to the health check, as in tls: { rootCAs: [ca.pem] }.
entryPoints:
  ldap: { address: ":389" }

tcp:
  routers:
    all: { rule: "HostSNI(`*`)", service: directory }

  services:
    directory:
      loadBalancer:
        strategy: leastconn
        servers: [ { address: "10.0.0.1:389" }, { address: "10.0.0.2:389" } ]
        # An anonymous login, which has to succeed: servers that only accept connections may have no database.
        healthCheck: { type: tcp, send: "hex: 300c 020101 6007 020103 0400 8000", expect: "hex: 0a0100", timeout: 3s }
        onUnhealthy: close # clients keep connections for hours
