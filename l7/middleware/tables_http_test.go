package middleware_test

import (
	"testing"

	. "github.com/weirlb/weir/l7/internal/l7test"
)

// TestTablesOverHTTP2 runs tests again with HTTP/2 clients.
func TestTablesOverHTTP2(t *testing.T) {
	OverHTTP2 = true
	defer func() { OverHTTP2 = false }()
	for _, tt := range []struct {
		name string
		test func(*testing.T)
	}{
		{"prefixes", TestPrefixes}, {"stripped path", TestStrippedPathIsNoHost}, {"asterisk", TestPrefixesLeaveTheAsteriskAlone},
		{"redirectScheme", TestRedirectScheme}, {"ipAllowList", TestIPAllowListMiddleware}, {"redirectRegex", TestRedirectRegex},
		{"requestID", TestRequestID}, {"headers", TestHeaders}, {"basicAuth", TestBasicAuth}, {"digestAuth", TestDigestAuth},
		{"path middlewares", TestPathMiddlewares}, {"path middlewares and the asterisk", TestPathMiddlewaresLeaveTheAsteriskAlone},
		{"buffered requests", TestBufferingRequests}, {"buffered responses", TestBufferingResponses}, {"buffering and compress", TestBufferingAndCompress},
		{"buffering and retries", TestBufferingRetries}, {"forwardAuth", TestForwardAuth}, {"forwardAuth with bodies", TestForwardAuthWithBody},
		{"errors", TestErrorPages}, {"errors and headers", TestErrorPagesKeepWhatTheStatusNeeds}, {"errors that fail", TestErrorPageThatFails},
		{"headers of errors", TestHeadersOfErrorPages}, {"outcomes together", TestOutcomesTogether}, {"outcomes", TestOutcomes},
		{"circuitBreaker counts", TestCircuitBreakerCounts}, {"compress counts", TestCompressCounts},
		{"compress and short bodies", TestCompressKnowsShortChunks}, {"compress what breaks off", TestCompressedBodyThatBreaksOff},
		{"compress what the client takes", TestCompressKnowsWhatTheClientTakes}, {"contentType of later attempts", TestContentTypeOfLaterAttempts},
		{"grpcWeb, long text", TestGRPCWebLongText}, {"retry budget", TestRetryBudget}, {"retry of what was not sent", TestRetryOfWhatWasNotSent},
		{"answers without a body", TestAnswersWithoutBody}, {"rateLimit", TestRateLimitMiddleware}, {"rateLimit by", TestRateLimitBy},
		{"forwardAuth and slow bodies", TestForwardAuthWaitsForTheBody}, {"seats of attempts", TestSeatsOfAttempts},
		{"passTLSClientCert", TestPassTLSClientCert}, {"jwt with a set of keys", TestJWTWithAKeySet}, {"jwt", TestJWT}, {"grpcWeb", TestGRPCWeb},
		{"grpcWeb preflight", TestGRPCWebPreflight}, {"compress", TestCompress}, {"retry", TestRetry}, {"circuitBreaker", TestCircuitBreaker},
		{"contentType and compress", TestContentTypeAndCompress}, {"compressed bodies", TestCompressBodies},
	} {
		t.Run(tt.name, func(t *testing.T) {
			UsedHTTP2 = 0
			tt.test(t)
			if UsedHTTP2 == 0 {
				t.Error("it does not speak HTTP/2")
			}
		})
	}
}

// TestTablesBehindHTTP2 runs tests again with HTTP/2 backends, and clients of both versions. Tests whose backends write HTTP/1.1 by hand
// are left out.
func TestTablesBehindHTTP2(t *testing.T) {
	BehindHTTP2 = true
	defer func() { BehindHTTP2, OverHTTP2 = false, false }()
	for _, OverHTTP2 = range []bool{false, true} {
		version := "HTTP1"
		if OverHTTP2 {
			version = "HTTP2"
		}
		for _, tt := range []struct {
			name string
			test func(*testing.T)
		}{
			{"prefixes", TestPrefixes}, {"stripped path", TestStrippedPathIsNoHost}, {"asterisk", TestPrefixesLeaveTheAsteriskAlone},
			{"redirectScheme", TestRedirectScheme}, {"ipAllowList", TestIPAllowListMiddleware}, {"redirectRegex", TestRedirectRegex},
			{"requestID", TestRequestID}, {"headers", TestHeaders}, {"basicAuth", TestBasicAuth}, {"digestAuth", TestDigestAuth}, {"jwt", TestJWT},
			{"compress", TestCompress}, {"circuitBreaker", TestCircuitBreaker},
		} {
			t.Run(version+"/"+tt.name, tt.test)
		}
	}
}
