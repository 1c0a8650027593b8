# In a checkout: make image
# Here: docker compose up --detach --wait && curl http://localhost:8080/
services:
  weir:
    image: weir:latest
    ports: ["8080:8080"]
    volumes: ["./weir.yaml:/etc/weir/weir.yaml:ro"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 40s # longer than graceTimeOut
    restart: unless-stopped

  site:
    image: nginx:stable
    deploy: { replicas: 2 }
