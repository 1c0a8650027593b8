//go:build !notracing

package otlp

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// Field numbers, by message: google.rpc.Status, google.protobuf.Any, google.rpc.RetryInfo, google.protobuf.Duration.
const (
	statusDetails                  = 3
	anyURL, anyValue               = 1, 2
	retryDelay                     = 1
	durationSeconds, durationNanos = 1, 2
)

// retryAfter parses a Retry-After header, in seconds or as a date (RFC 9110, section 10.2.3). It returns 0 if invalid.
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	date, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	return max(date.Sub(now), 0)
}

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
