# IPsec gateways with NAT traversal. A client begins on port 500 and continues on port 4500, and both ports must reach
# the same gateway. weir does not forward plain ESP, so the gateways must force UDP encapsulation.
entryPoints:
  ike:
    address: ":500/udp"
  nat-t:
    address: ":4500/udp"

stickTables:
  clients:
    expire: 8h

udp:
  routers:
    ike:
      entryPoints: [ike]
      service: ike
    nat-t:
      entryPoints: [nat-t]
      service: nat-t
  services:
    ike:
      loadBalancer:
        stickTable: clients
        servers:
          - address: 10.0.0.1:500
          - address: 10.0.0.2:500
    nat-t:
      loadBalancer:
        stickTable: clients
        servers:
          - address: 10.0.0.1:4500
          - address: 10.0.0.2:4500
