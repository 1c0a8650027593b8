# The configuration of weir. As it is, weir listens nowhere but on its admin endpoint.
#
# The service reads all .yaml, .yml, .toml and .json files in /etc/weir and its subdirectories. It notices changes; check them first:
#
#   weir check -c /etc/weir
#
# It runs as the user weir, which needs to read keys of certificates: chgrp weir FILE && chmod 640 FILE

admin: { address: "127.0.0.1:9901" }

# A first web site. Remove the leading "# " and put in servers of yours; weir.yaml(5) lists all keys, and
# /usr/share/doc/weir/examples has more.
#
# entryPoints:
#   web: { address: ":80" }
#
# http:
#   routers:
#     shop: { rule: "Host(`shop.example.com`)", service: shop }
#   services:
#     shop:
#       loadBalancer:
#         servers: [ { url: "http://10.0.0.1:8080" }, { url: "http://10.0.0.2:8080" } ]
#         healthCheck: { path: /healthz }
