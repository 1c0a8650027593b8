# Two weir nodes share a virtual IP in front of a PostgreSQL primary and its replica. The data is not kept.
# Run "make image" in a checkout, and then these commands here:
#
#   (umask 077; openssl rand -base64 32 > cluster.key)
#   docker compose up --detach --wait
#   docker compose exec -T db2 psql -h 172.30.59.10 -c 'CREATE TABLE first_write ()'
#   docker compose kill db1
#   docker compose exec -T db2 psql -c 'SELECT pg_promote()'
#   docker compose exec -T db2 psql -h 172.30.59.10 -c 'CREATE TABLE after_promotion ()'
#   docker compose kill lb1
#   docker compose exec -T db2 psql -h 172.30.59.10 -c 'CREATE TABLE after_node_failure ()'
#   docker compose down --volumes
x-postgres: &postgres
  image: postgres:17
  user: postgres
  entrypoint: [bash, -ec]
  environment:
    PGDATA: /tmp/data
    PGPASSWORD: &password replace-this-password
  healthcheck: { test: [CMD, pg_isready], interval: 1s, retries: 120 }

x-weir: &weir
  image: weir:latest
  user: root # Docker grants added capabilities only to root
  cap_add: [NET_ADMIN, NET_RAW]
  working_dir: /etc/weir
  environment: { PGPASSWORD: *password }
  volumes: ["./weir.yaml:/etc/weir/weir.yaml:ro", "./cluster.key:/etc/weir/cluster.key:ro"]
  depends_on: { db2: { condition: service_healthy } }

services:
  lb1: { <<: *weir, hostname: lb1 }
  lb2: { <<: *weir, hostname: lb2 }
  db1:
    <<: *postgres
    command:
      - |
        if [ ! -d "$$PGDATA" ]; then
          initdb --no-sync --pwfile=<(printenv PGPASSWORD)
          echo 'host all,replication all samenet scram-sha-256' >> "$$PGDATA/pg_hba.conf"
        fi
        exec postgres -c 'listen_addresses=*'
  db2:
    <<: *postgres
    depends_on: { db1: { condition: service_healthy } }
    command:
      - |
        [ -d "$$PGDATA" ] || pg_basebackup -h db1 -D "$$PGDATA" --checkpoint=fast --no-sync --write-recovery-conf
        exec postgres -c 'listen_addresses=*'

networks:
  default:
    ipam:
      config: [{ subnet: 172.30.59.0/24, ip_range: 172.30.59.128/25 }] # no container gets the virtual IP
