# One port for two PostgreSQL servers. The user reports reaches the copy for analytics. Other users reach the database
# orders on the main server. weir refuses all other sessions.
entryPoints:
  postgres:
    address: ":5432"

tcp:
  routers:
    reports:
      rule: PostgresUser(`reports`)
      priority: 100
      service: analytics
    orders:
      rule: PostgresDatabase(`orders`)
      service: orders
  services:
    orders:
      loadBalancer:
        servers:
          - address: 10.0.0.1:5432
    analytics:
      loadBalancer:
        servers:
          - address: 10.0.0.2:5432
        healthCheck: # add passwordFile unless pg_hba.conf trusts weir
          type: postgres
          user: reports
          database: orders
          query: SELECT complete FROM import_status
          expect: t
