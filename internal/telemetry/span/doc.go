// Package span collects finished spans from the event loops for an exporter.
//
// Each loop has a Buffer, which encodes a span in OTLP (opentelemetry/proto/trace/v1/trace.proto) when it ends, so that
// a finished request leaves no garbage. Whole chunks are queued without locking or blocking. If the exporter is too
// slow, spans are dropped and counted, so a slow collector never delays a request. Text from clients is converted to
// valid UTF-8 and truncated, because a collector rejects a whole batch for one invalid span.
package span
