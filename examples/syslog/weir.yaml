# Log collectors. Each datagram goes to the next one; a TCP connection stays with its own.
entryPoints:
  syslog:     { address: ":514/udp" }
  syslog-tcp: { address: ":514/tcp" }

udp:
  routers:
    syslog: { service: collectors }
  services:
    collectors:
      loadBalancer:
        affinity: none
        protocol: oneWay # nothing comes back
        servers: [ { address: "10.0.0.1:514" }, { address: "10.0.0.2:514" } ]
        healthCheck: { type: tcp } # the collectors listen on TCP, too
        panicThreshold: 1 # forwards even if all servers fail the check

tcp:
  routers:
    syslog: { rule: "HostSNI(`*`)", service: collectors }
  services:
    collectors:
      loadBalancer:
        servers: [ { address: "10.0.0.1:514" }, { address: "10.0.0.2:514" } ]
        healthCheck: {}
