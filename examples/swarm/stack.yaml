# In a checkout: make image
# Here, on a manager: docker stack deploy --compose-file stack.yaml demo && curl http://localhost:8080/
version: "3.8"

services:
  weir:
    image: weir:latest
    user: "0:0" # to read the Docker socket
    ports: [{ target: 8080, published: 8080, mode: host }] # without the mode, weir does not see the addresses of clients
    networks: [proxy] # only who is in the network of a service reaches it
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    configs: [{ source: weir, target: /etc/weir/weir.yaml }]
    read_only: true
    cap_drop: [ALL]
    stop_grace_period: 40s # longer than graceTimeOut
    deploy:
      placement: { constraints: [node.role == manager] } # others do not know the services

  site:
    image: nginx:stable
    networks: [proxy]
    deploy:
      replicas: 2
      update_config: { order: start-first }
      labels: # of the service, not of its containers
        traefik.enable: "true"
        traefik.http.routers.site.rule: "PathPrefix(`/`)"
        traefik.http.services.site.loadbalancer.server.port: "80"

networks:
  proxy: {}

configs:
  weir: { file: ./weir.yaml }
