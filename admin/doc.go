// Package admin has the endpoint for operators and monitoring: probes, metrics, a JSON API, and the client for it.
//
// Each response is created from one State, an immutable value, so that its numbers are consistent and a scrape never
// blocks connections. Commands use the functions in Options. Nothing here runs on the event loops, and only this
// endpoint is served by net/http.
//
// By default it listens on loopback, without login; a Unix socket is possible too. On other addresses, Access says
// which tokens and client certificates give which role. Requests that change something are in the audit log. The
// endpoint rejects them if they come from another origin. On loopback it also rejects host names other than localhost,
// to prevent DNS rebinding.
//
// The files are grouped by job. The types of the API (api*.go) use no other group. The client (client*.go), the metrics
// (metrics*.go) and the tables for terminals (render*.go) use only these types. The server (server*.go) uses the types
// and the metrics.
package admin
