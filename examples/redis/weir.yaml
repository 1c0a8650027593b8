# Redis with replicas, managed by Sentinel. Port 6379 leads to the master, port 6380 to the replicas. If Redis has a password, add
# passwordFile to both checks.
entryPoints:
  master:   { address: ":6379" }
  replicas: { address: ":6380" }

tcp:
  routers:
    master:   { entryPoints: [master], rule: "HostSNI(`*`)", service: master }
    replicas: { entryPoints: [replicas], rule: "HostSNI(`*`)", service: replicas }

  services:
    master:
      loadBalancer:
        servers: [ { address: "10.0.0.1:6379" }, { address: "10.0.0.2:6379" } ]
        healthCheck:
          type: redis
          role: primary
          sentinel: { master: mymaster, servers: [ "10.0.0.1:26379", "10.0.0.2:26379", "10.0.0.3:26379" ] }
    replicas:
      loadBalancer:
        strategy: hrw
        servers: [ { address: "10.0.0.1:6379" }, { address: "10.0.0.2:6379" } ]
        healthCheck: { type: redis, role: replica }
