# In a checkout: make image
# Here: docker compose up --detach --wait && curl http://localhost:8080/
services:
  weir:
    image: weir:latest
    user: "0:0" # to read the Docker socket
    ports: ["8080:8080"]
    volumes: ["./weir.yaml:/etc/weir/weir.yaml:ro", "/var/run/docker.sock:/var/run/docker.sock:ro"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 40s # longer than graceTimeOut
    restart: unless-stopped

  site:
    image: nginx:stable
    deploy: { replicas: 2 }
    labels:
      traefik.enable: "true"
      traefik.http.routers.site.rule: "PathPrefix(`/`)"
      traefik.http.routers.site.middlewares: "limit"
      traefik.http.middlewares.limit.ratelimit.average: "100"
      traefik.http.middlewares.limit.ratelimit.burst: "50"
      traefik.http.services.site.loadbalancer.server.port: "80"
