//go:build !notracing

package otlp

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	grpcMethod = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
	grpcPrefix = 5 // before each message: a compression flag and the length
)

// grpcSender makes unary calls (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
type grpcSender struct {
	url     string
	headers map[string]string
	client  *http.Client
}

func newGRPCSender(o Options) *grpcSender {
	p := new(http.Protocols)
	p.SetHTTP2(true)
	p.SetUnencryptedHTTP2(true) // for http URLs only
	s := &grpcSender{url: o.URL + grpcMethod, headers: requestHeaders(o, "application/grpc"), client: newClient(o, p)}
	s.headers["Te"] = "trailers"
	return s
}

func (s *grpcSender) send(ctx context.Context, body []byte) (rejected int, err error) {
	message := make([]byte, grpcPrefix, grpcPrefix+len(body))
	binary.BigEndian.PutUint32(message[1:], uint32(len(body)))
	resp, text, err := post(ctx, s.client, s.url, s.headers, append(message, body...))
	if err != nil {
		return 0, err
	}
	if resp.StatusCode != http.StatusOK {
		return 0, statusError(resp)
	}
	if err := callError(resp); err != nil {
		return 0, err
	}
	if len(text) < grpcPrefix || text[0] != 0 {
		return 0, nil // empty, or compressed although that was not requested: the spans were accepted
	}
	return rejectedSpans(text[grpcPrefix:]), nil
}

// retryable holds the codes after which OTLP allows a retry: cancelled, deadline exceeded, aborted, out of range,
// unavailable and data loss. resourceExhausted is retryable only if the collector sends a delay.
var retryable = []int{1, 4, 10, 11, 14, 15}

const resourceExhausted = 8

// callError returns the error of a gRPC call, or nil. A call that fails immediately has its status in the headers.
func callError(resp *http.Response) error {
	text := resp.Trailer.Get("Grpc-Status")
	if text == "" {
		text = resp.Header.Get("Grpc-Status")
	}
	code, err := strconv.Atoi(text)
	switch {
	case err != nil:
		return sendError{error: fmt.Errorf("the collector's response is not gRPC: grpc-status %q", text), final: true}
	case code != 0:
		message := resp.Trailer.Get("Grpc-Message") + resp.Header.Get("Grpc-Message")
		const details = "Grpc-Status-Details-Bin"
		delay, hasDelay := retryInfo(resp.Trailer.Get(details) + resp.Header.Get(details))
		return sendError{
			error: fmt.Errorf("the collector returned code %d: %.200q", code, message), delay: delay,
			final: !slices.Contains(retryable, code) && !(code == resourceExhausted && hasDelay),
		}
	}
	return nil
}

// Field numbers, by message: google.rpc.Status, google.protobuf.Any, google.rpc.RetryInfo, google.protobuf.Duration.
const (
	statusDetails                  = 3
	anyURL, anyValue               = 1, 2
	retryDelay                     = 1
	durationSeconds, durationNanos = 1, 2
)

// retryInfo returns the delay in the details of a gRPC status; ok is false if there is none.
func retryInfo(details string) (pause time.Duration, ok bool) {
	status, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(details, "="))
	if err != nil {
		return 0, false
	}
	for detail := range fields(status, statusDetails, protowire.BytesType) {
		detail, _ := protowire.ConsumeBytes(detail)
		url, _ := protowire.ConsumeBytes(field(detail, anyURL, protowire.BytesType))
		if !strings.HasSuffix(string(url), "/google.rpc.RetryInfo") {
			continue
		}
		info, _ := protowire.ConsumeBytes(field(detail, anyValue, protowire.BytesType))
		delay, _ := protowire.ConsumeBytes(field(info, retryDelay, protowire.BytesType))
		seconds, nanos := number(delay, durationSeconds), number(delay, durationNanos)
		return time.Duration(min(seconds, uint64(time.Hour/time.Second)))*time.Second +
			time.Duration(min(nanos, uint64(time.Second))), true
	}
	return 0, false
}

// number returns a non-negative integer field, or zero.
func number(message []byte, n protowire.Number) uint64 {
	v, size := protowire.ConsumeVarint(field(message, n, protowire.VarintType))
	if size < 0 || int64(v) < 0 {
		return 0
	}
	return v
}
