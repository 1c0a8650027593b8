// Package http1 parses and writes HTTP/1.1 and HTTP/1.0: message heads, and the framing of bodies.
//
// The package does no I/O and has no clock. [Parser] parses a head from the bytes received so far and returns
// [ErrShort] if more are needed; it examines no byte twice. [Body] and [Chunked] then say how many of the following
// bytes belong to the body, so that a proxy can forward them unchanged. The results do not depend on how the input is
// split.
//
// If a proxy reads a request differently from the server behind it, requests can be smuggled past its rules. Therefore
// this package is strict where the RFCs permit leniency: lines end with CRLF, there is one Content-Length or one
// Transfer-Encoding, which is chunked, and no line is folded. Apart from whitespace before a chunk extension, whatever
// net/http rejects is rejected here too; a test checks this. The few accepted forms that servers may interpret
// differently are forwarded in canonical form: see Body.Pass and head.Head.Simplify.
//
// The following is rejected although recipients may repair it (RFC 9112 sections 2.2, 3, 6.1, 6.3 and 9.6): empty lines
// before a request, several equal Content-Lengths, Transfer-Encoding together with Content-Length, and any transfer
// coding in HTTP/1.0.
//
// Responses may deviate in form, as long as what the server means is certain.
package http1
