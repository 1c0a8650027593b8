// Package weirtest provides servers, misbehaving backends, certificates, networks and the weir binary for tests.
//
// Only _test.go files import it. It imports no other package of weir, so that every package can use it. Its functions take
// a testing.TB. They fail the test on an error, and clean up with t.Cleanup. If a program is missing, the test fails with
// the name of the Debian package to install; scripts/test-deps.sh installs all of them.
//
// It has:
//   - servers from Debian packages, each a process with its own directory and a free loopback port:
//     Postgres, MariaDB, Redis, Nginx, HAProxy, Node, the name servers BIND, Knot, NSD, Unbound and Dnsmasq, and Weir;
//   - servers in the test process: Serve with a Behaviour (Echo, Who, AnswerAfterEOF, Stall, Drip, ...),
//     ServeUDP for datagrams, FaultProxy between client and server, and the addresses Refused, RefusedUDP and Unanswered;
//   - environments: CA, FreeAddr, Eventually, and NewNetwork, whose hosts run servers and other programs, can lose packets
//     (Lose, Part, Among), and can have a wrong clock (PrepareWeir).
package weirtest
