// Package connlist describes open connections, flows and requests, selects them, and keeps the first ones of an order.
package connlist
