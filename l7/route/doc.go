// Package route finds the router of an HTTP request.
//
// A [Table] is compiled once from the rules of all routers of an entrypoint. It indexes them by host name and then by
// path, which most rules name, and evaluates only the remaining matchers of each candidate. The result is the same as
// evaluating all rules in order of priority, but the cost does not grow with the number of routers. Two cases are not
// indexed and cost time in proportion to their number: HostRegexp, and routers with the same host and path that differ
// only in headers, method, query or client address. They are evaluated only while they could still win.
//
// [NormalizePath] converts a request's path to the normal form that rules evaluate and backends receive. Rules and
// backends must see the same path, or a request could be routed by one interpretation and served by another.
// Servers still disagree on paths such as /a%2Fb and /a;b, so [Table.Select] applies the restrictions of every reading.
//
// The package has no socket, no clock and no goroutine.
package route
