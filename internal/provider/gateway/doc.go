// Package gateway translates ingresses and objects of the Kubernetes Gateway API into routers, services and middlewares, and says what their status
// is.
//
// It has no connections: [Kinds] are the objects that it needs, and [Translate] and [TranslateIngresses] turn them into configuration.
package gateway
