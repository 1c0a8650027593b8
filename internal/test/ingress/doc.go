// Package ingress tests the binary as a replacement for ingress-nginx. A system test repeats the requests with nginx.
package ingress
