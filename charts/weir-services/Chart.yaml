apiVersion: v2
name: weir-services
description: Addresses and failover for Kubernetes Services of type LoadBalancer
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.30.0-0"
home: https://github.com/weirlb/weir
sources: [https://github.com/weirlb/weir]
