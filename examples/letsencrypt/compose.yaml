services:
  weir:
    image: weir:latest
    user: "0:0" # to read the Docker socket
    ports:
      - "80:80"
      - "443:443"
    environment:
      DOMAIN: ${DOMAIN:?set DOMAIN in the file .env}
    volumes:
      - ./config:/etc/weir:ro
      - state:/var/lib/weir
      - /var/run/docker.sock:/var/run/docker.sock:ro
    read_only: true
    cap_drop: [ALL]
    security_opt:
      - no-new-privileges:true
    stop_grace_period: 40s # weir gives open connections 30s to finish
    restart: unless-stopped

  shop:
    image: nginx:stable
    deploy:
      replicas: 2
    labels:
      traefik.enable: "true"
      traefik.http.routers.shop.rule: Host(`shop.${DOMAIN}`)
      traefik.http.services.shop.loadbalancer.server.port: "80"
    restart: unless-stopped

volumes:
  state: {}
