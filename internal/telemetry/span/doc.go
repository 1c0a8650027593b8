// Package span collects finished spans from the event loops for an exporter.
//
// Each loop has a Buffer, which encodes a span in OTLP (opentelemetry/proto/trace/v1/trace.proto) when it ends, and queues
// whole chunks without a lock and without blocking. So a finished request leaves no objects for the garbage collector. If
// the exporter is too slow, spans are dropped and counted, so that a slow collector never slows a request. Text from
// clients is converted to valid UTF-8 and limited in length, because a collector rejects a whole batch for one invalid
// span.
package span
