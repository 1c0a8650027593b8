// Package ingress tests the binary as a replacement for ingress-nginx. The system tests send the same requests to nginx.
package ingress
