# Three nodes share a virtual IP in front of a Redis primary and its replica. Use this file unchanged on every node.
listen:
  cache:
    address: ":6379"
    servers: [db1, db2]
    healthCheck: { type: redis, role: primary }

cluster:
  join: [lb1, lb2, lb3]
  keyFile: cluster.key
  addresses:
    - address: 192.0.2.10
