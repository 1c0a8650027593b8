# MariaDB Galera Cluster. Every node takes writes, but transactions that touch the same rows on several nodes fail. So all clients use
# one node, and the others take over in the order of their priority. Once, on any node: CREATE USER weir@'10.0.0.%' IDENTIFIED BY '...';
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
