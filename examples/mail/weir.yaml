# Mail servers that see the clients' addresses, which spam filters need. TLS is theirs, too.
# Postfix, main.cf:   smtpd_upstream_proxy_protocol = haproxy
# Dovecot:            haproxy_trusted_networks = ADDRESS OF WEIR, and haproxy = yes in each inet_listener
# A server without these settings still greets, so the health checks also send commands.
entryPoints:
  smtp:       { address: ":25" }
  submission: { address: ":587" }
  imap:       { address: ":143" }

tcp:
  routers:
    smtp:       { entryPoints: [smtp], rule: "HostSNI(`*`)", service: smtp }
    submission: { entryPoints: [submission], rule: "HostSNI(`*`)", service: submission }
    imap:       { entryPoints: [imap], rule: "HostSNI(`*`)", service: imap }

  services:
    smtp:
      loadBalancer:
        servers: [ { address: "10.0.0.1:25" }, { address: "10.0.0.2:25" } ]
        serversTransport: { proxyProtocol: {} }
        healthCheck:
          type: tcp
          interval: 10s
          timeout: 10s # postscreen pauses for 6 s within its greeting
          steps:
            - { expect: '220 ' }
            - { send: 'EHLO lb.example.com\r\n', expect: '250 ' }
            - { send: 'QUIT\r\n', expect: '221 ' }
    submission:
      loadBalancer:
        servers: [ { address: "10.0.0.1:587" }, { address: "10.0.0.2:587" } ]
        serversTransport: { proxyProtocol: {} }
        healthCheck:
          type: tcp
          interval: 5s
          timeout: 5s
          steps:
            - { expect: '220 ' }
            - { send: 'EHLO lb.example.com\r\n', expect: '250 ' }
            - { send: 'QUIT\r\n', expect: '221 ' }
    imap:
      loadBalancer:
        strategy: hrw # a client's connections share a server, and its caches
        servers: [ { address: "10.0.0.1:143" }, { address: "10.0.0.2:143" } ]
        serversTransport: { proxyProtocol: {} }
        healthCheck:
          type: tcp
          interval: 5s
          timeout: 5s
          steps:
            - { expect: '* OK' }
            - { send: 'a LOGOUT\r\n', expect: 'a OK' }
