// Package weir is the root of the module of weir, a load balancer and reverse proxy for TCP, UDP and HTTP. It exports
// nothing: the program is in cmd/weir, and docs/development/architecture.md describes the packages.
package weir
