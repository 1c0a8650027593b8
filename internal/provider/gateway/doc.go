// Package gateway translates Kubernetes objects to routers, services and middlewares, and computes their status.
//
// It opens no connections. [Kinds] lists the resources to watch. [Translate] handles the Gateway API, [TranslateIngresses] handles Ingresses, and [TranslateCustoms] handles Traefik's custom resources.
package gateway
