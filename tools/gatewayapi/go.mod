// The definitions of the Kubernetes Gateway API, which tests install in a cluster, in a module of its own: what it needs is not what weir needs.
module github.com/weirlb/weir/tools/gatewayapi

go 1.27.0

toolchain go1.27.5

require sigs.k8s.io/gateway-api v1.7.1
