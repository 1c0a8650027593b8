# MariaDB Galera Cluster. Transactions that change the same row on two servers fail, so with role: primary all clients
# use one server. If that server fails, weir closes its sessions, and the next by priority takes over and stays active.
# Run once, on any server: CREATE USER weir@'10.0.0.%' IDENTIFIED BY '...';
entryPoints:
  mysql: { address: ":3306" }

tcp:
  routers:
    all: { rule: "HostSNI(`*`)", service: galera }

  services:
    galera:
      loadBalancer:
        servers:
          - { address: "10.0.0.1:3306" }
          - { address: "10.0.0.2:3306", priority: 1 }
          - { address: "10.0.0.3:3306", priority: 2 }
        healthCheck: { type: mysql, role: primary, passwordFile: galera.password }
