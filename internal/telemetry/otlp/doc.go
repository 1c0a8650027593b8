// Package otlp exports spans to a collector with the OpenTelemetry protocol (OTLP), over HTTP or gRPC.
//
// One goroutine takes chunks from the queue, and sends them in sequential batches, each with a timeout and a limited
// number of attempts. If the collector is down, slow or rejects a batch, the spans are lost and counted, and a warning
// is logged at most once a minute. Requests are never delayed.
//
// An OTLP request is the encoded spans after a short header, and a unary gRPC call is an HTTP/2 POST with five more
// bytes. net/http does both, so the binary contains neither the OpenTelemetry SDK nor grpc-go. The build tag notracing
// disables the package, and weir then rejects a configuration with a tracing section.
package otlp
