apiVersion: v2
name: weir
description: A load balancer for the Gateway API and ingresses of a cluster
type: application
version: 0.7.0
appVersion: 0.7.0
home: https://github.com/weirlb/weir
sources: [https://github.com/weirlb/weir]
