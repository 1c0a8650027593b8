// Package weir is the root of the module of weir, a load balancer for databases, TCP and UDP with an HTTP layer. It
// exports nothing. The program is in cmd/weir.
//
// These packages are meant for import:
//
//   - [github.com/weirlb/weir/server] runs weir inside another program, optionally with custom middlewares.
//   - [github.com/weirlb/weir/config] loads and validates a configuration.
//   - [github.com/weirlb/weir/admin] has a client of the admin API.
//   - [github.com/weirlb/weir/sni] reads the server name from a TLS ClientHello.
//   - [github.com/weirlb/weir/discovery] follows the servers of a service in DNS, a file or a URL.
//
// What the manual and the package examples of a release show keeps working. Any other name may change without an alias
// or a deprecation. The other packages outside internal are parts of the server, and are not designed for separate use.
// docs/development/architecture.md describes them.
package weir
