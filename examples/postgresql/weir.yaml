# PostgreSQL with replicas. Port 5432 leads to the primary, whichever server that is. Port 5433 is for reading: it leads to the replicas,
# or to the primary if there is none. Once, on the primary: CREATE ROLE weir LOGIN PASSWORD '...';
entryPoints:
  write: { address: ":5432" }
  read:  { address: ":5433" }

tcp:
  routers:
    write: { entryPoints: [write], rule: "HostSNI(`*`)", service: primary }
    read:  { entryPoints: [read], rule: "HostSNI(`*`)", service: reading }

  services:
    reading: { failover: { service: replicas, fallback: primary } }
    primary:
      loadBalancer:
        servers: [ { address: "10.0.0.1:5432" }, { address: "10.0.0.2:5432" }, { address: "10.0.0.3:5432" } ]
        healthCheck: { type: postgres, role: primary, passwordFile: postgres.password }
    replicas:
      loadBalancer:
        strategy: hrw
        servers: [ { address: "10.0.0.1:5432" }, { address: "10.0.0.2:5432" }, { address: "10.0.0.3:5432" } ]
        healthCheck: { type: postgres, role: replica, maxLag: 5s, passwordFile: postgres.password }
