# A proxy in each of the three ways to configure Traefik, with the usual health checks and places for acme.json.
x-proxy: &proxy
  image: ${IMAGE}
  depends_on: { pebble: { condition: service_healthy } }
x-timing: &timing { interval: 1s, timeout: 1m, retries: 120 }
x-socket: &socket ${SOCKET}:/var/run/docker.sock:ro
x-ca: &ca ./ca.pem:/ca.pem:ro

volumes: { certificates: {} }

services:
  flags:
    <<: *proxy
    command:
      - --global.checknewversion=false
      - --entrypoints.flags.address=:443
      - --providers.docker
      - --providers.docker.exposedbydefault=false
      - --certificatesresolvers.le.acme.email=ops@example.com
      - --certificatesresolvers.le.acme.caserver=https://pebble:14000/dir
      - --certificatesresolvers.le.acme.cacertificates=/ca.pem
      - --certificatesresolvers.le.acme.storage=/letsencrypt/acme.json
      - --certificatesresolvers.le.acme.tlschallenge=true
      - --ping
      - --log
    volumes: [*socket, *ca, "./letsencrypt:/letsencrypt"]
    healthcheck: { <<: *timing, test: [CMD, traefik, healthcheck, --ping] }
    networks: { default: { aliases: [flags.example.com] } }
    ports: ["8001:443"]

  file:
    <<: *proxy
    volumes: [*socket, *ca, "./traefik.yml:/traefik.yml:ro", "./acme.json:/acme.json"]
    healthcheck:
      <<: *timing
      test: wget -qO- http://localhost:8080/ping | grep -q OK && traefik healthcheck || exit 1
    networks: { default: { aliases: [file.example.com] } }
    ports: ["8002:443"]

  variables:
    <<: *proxy
    environment:
      TRAEFIK_GLOBAL_CHECKNEWVERSION: "false"
      TRAEFIK_ENTRYPOINTS_VARIABLES_ADDRESS: ":443"
      TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT: "false"
      TRAEFIK_CERTIFICATESRESOLVERS_LE_ACME_EMAIL: ops@example.com
      TRAEFIK_CERTIFICATESRESOLVERS_LE_ACME_CASERVER: https://pebble:14000/dir
      TRAEFIK_CERTIFICATESRESOLVERS_LE_ACME_CACERTIFICATES: /ca.pem
      TRAEFIK_CERTIFICATESRESOLVERS_LE_ACME_STORAGE: /data/acme.json
      TRAEFIK_CERTIFICATESRESOLVERS_LE_ACME_TLSCHALLENGE: "true"
      TRAEFIK_PING: "true"
    read_only: true
    volumes: [*socket, *ca, "certificates:/data"]
    healthcheck: { <<: *timing, test: [CMD, wget, --spider, "http://127.0.0.1:8080/ping"] }
    networks: { default: { aliases: [variables.example.com] } }
    ports: ["8003:443"]

  site:
    image: nginx:stable
    labels:
      - traefik.enable=true
      - traefik.http.services.site.loadbalancer.server.port=80
      - traefik.http.routers.flags.rule=Host(`flags.example.com`)
      - traefik.http.routers.flags.entrypoints=flags
      - traefik.http.routers.flags.tls.certresolver=le
      - traefik.http.routers.file.rule=Host(`file.example.com`)
      - traefik.http.routers.file.entrypoints=file
      - traefik.http.routers.file.tls.certresolver=le
      - traefik.http.routers.variables.rule=Host(`variables.example.com`)
      - traefik.http.routers.variables.entrypoints=variables
      - traefik.http.routers.variables.tls.certresolver=le

  pebble:
    image: nginx:stable
    command: [/test/pebble, -config, /test/pebble.json]
    environment: { PEBBLE_VA_NOSLEEP: "1", PEBBLE_WFE_NONCEREJECT: "0" }
    volumes: [".:/test:ro"]
    healthcheck: { <<: *timing, test: [CMD, /busybox, nc, 127.0.0.1, "14000"] }
