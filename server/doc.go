// Package server runs a configuration, and replaces it without interrupting traffic.
//
// The work is done by the parts in server/internal. This package creates them, connects them to signals and to the
// admin endpoint, and runs the control loop on the goroutine that calls Server.Run. docs/development/architecture.md
// describes the parts.
package server
