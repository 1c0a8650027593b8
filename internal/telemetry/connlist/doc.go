// Package connlist describes open connections, flows and requests, filters them, and keeps the top N in a sort order.
package connlist
