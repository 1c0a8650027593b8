package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCheckBodyMiddlewares(t *testing.T) {
	runProblems(t, []problemCase{
		{"buffering", `
http:
  middlewares:
    a: {buffering: {maxRequestBodyBytes: -1, memRequestBodyBytes: 16777217, retryExpression: "RequestMethod() == GET"}}
    b: {buffering: {memResponseBodyBytes: -1, maxResponseBodyBytes: 1000000000000}}
`, []string{
			`4:42: http.middlewares.a.buffering.maxRequestBodyBytes: -1 is below the minimum of 0`,
			`4:67: http.middlewares.a.buffering.memRequestBodyBytes: 16777217 is above the maximum of 16777216`,
			`4:94: http.middlewares.a.buffering.retryExpression: at byte 19: unexpected 'G', expected a string in quotes`,
			`5:43: http.middlewares.b.buffering.memResponseBodyBytes: -1 is below the minimum of 0`,
		}},
		{"circuit breakers", `
http:
  middlewares:
    a: {circuitBreaker: {expression: "NetworkErrorRatio() >"}}
    b: {circuitBreaker: {expression: "ResponseCodeRatio(500, 500, 0, 600) > 1"}}
    c: {circuitBreaker: {expression: "LatencyAtQuantileMS(101) > 1", checkPeriod: 0s, responseCode: 99}}
    d: {circuitBreaker: {}}
    e: {circuitBreaker: {expression: "Latency() > 1"}}
`, []string{
			`4:38: http.middlewares.a.circuitBreaker.expression: at byte 21: unexpected end, expected a number`,
			`5:38: http.middlewares.b.circuitBreaker.expression: at byte 0: ResponseCodeRatio: the end of each range must be higher than its start`,
			`6:38: http.middlewares.c.circuitBreaker.expression: at byte 0: LatencyAtQuantileMS: the quantile is from 0 to 100`,
			`6:83: http.middlewares.c.circuitBreaker.checkPeriod: 0s is below the minimum of 1ms`,
			`6:101: http.middlewares.c.circuitBreaker.responseCode: 99 is below the minimum of 200`,
			`7:9: http.middlewares.d.circuitBreaker.expression: missing (Condition that opens the circuit)`,
			`8:38: http.middlewares.e.circuitBreaker.expression: at byte 0: unknown function "Latency", known are NetworkErrorRatio, ResponseCodeRatio, LatencyAtQuantileMS`,
		}},
		{"compression", `
http:
  middlewares:
    a: {compress: {excludedContentTypes: [text], includedContentTypes: ["text/html; charset=x"], encodings: [gzip, deflate], defaultEncoding: br}}
    b: {compress: {encodings: [], defaultEncoding: lzma, minResponseBodyBytes: -1}}
`, []string{
			`4:43: http.middlewares.a.compress.excludedContentTypes[0]: "text" is not a media type (write it like "text/html")`,
			`4:50: http.middlewares.a.compress.includedContentTypes: cannot be combined with excludedContentTypes (keep one of them)`,
			`4:116: http.middlewares.a.compress.encodings[1]: unknown encoding "deflate"`,
			`4:143: http.middlewares.a.compress.defaultEncoding: br is not among the encodings`,
			`5:20: http.middlewares.b.compress.encodings: must not be empty (without the key, all are offered)`,
			`5:52: http.middlewares.b.compress.defaultEncoding: unknown value "lzma" (one of gzip, br, zstd)`,
			`5:80: http.middlewares.b.compress.minResponseBodyBytes: -1 is below the minimum of 0`,
		}},
		{"retries", `
http:
  middlewares:
    a: {retry: {}}
    b: {retry: {attempts: 0, initialInterval: -1s, status: [500, "101-300", 5xx], maxRequestBodyBytes: 2097152}}
`, []string{
			`4:9: http.middlewares.a.retry.attempts: missing (Maximum number of attempts, including the first)`,
			`5:27: http.middlewares.b.retry.attempts: 0 is below the minimum of 1`,
			`5:47: http.middlewares.b.retry.initialInterval: the duration -1s is negative`,
			`5:66: http.middlewares.b.retry.status[1]: 101-300 is not the status of a final response: those start at 200`,
			`5:77: http.middlewares.b.retry.status[2]: "5xx" is neither a status from 100 to 599 nor a range of them (write it like "404" or "500-504")`,
			`5:104: http.middlewares.b.retry.maxRequestBodyBytes: 2097152 is above the maximum of 1048576`,
		}},
		{"error pages", soundHTTP + `
  middlewares:
    a: {errors: {}}
    b: {errors: {status: [404], service: nope, query: "/{statsu}"}}
    c: {errors: {status: ["404"], service: s@file, query: "/a b", statusRewrites: {"600": 500, "404": 304}, errorRequestHeaders: []}}
    d: {errors: {status: ["404"], service: s, query: "/{url}?{status}{originalStatus}", statusRewrites: {"500-599": 500}, errorRequestHeaders: ["a b"]}}
`, []string{
			`8:9: http.middlewares.a.errors.status: missing (Status codes or ranges of the responses to replace)`,
			`8:9: http.middlewares.a.errors.service: missing (Name of the HTTP service that serves the error pages)`,
			`9:42: http.middlewares.b.errors.service: no "nope" in http.services (there is only s)`,
			`9:55: http.middlewares.b.errors.query: "/{statsu}" is not a path, with {status}, {originalStatus} and {url} in it (percent-encode special characters)`,
			`10:59: http.middlewares.c.errors.query: "/a b" is not a path, with {status}, {originalStatus} and {url} in it (percent-encode special characters)`,
			`10:91: http.middlewares.c.errors.statusRewrites.600: "600" is neither a status from 100 to 599 nor a range of them (write it like "404" or "500-504")`,
			`10:103: http.middlewares.c.errors.statusRewrites.404: 304 is not the status of a response with a body`,
			`11:145: http.middlewares.d.errors.errorRequestHeaders[0]: "a b" is not the name of a header`,
		}},
	})
}

// An empty list differs from a missing one, after loading and in a dump.
func TestErrorRequestHeaders(t *testing.T) {
	cfg := mustParse(t, "x.yaml", soundHTTP+`
  middlewares:
    all: {errors: {status: ["404"], service: s}}
    none: {errors: {status: ["404"], service: s, errorRequestHeaders: []}}
`)
	for range 2 {
		all, none := cfg.HTTP.Middlewares["all"].Errors.ErrorRequestHeaders, cfg.HTTP.Middlewares["none"].Errors.ErrorRequestHeaders
		if all != nil || none == nil || len(none) != 0 {
			t.Errorf("all: %#v, none: %#v", all, none)
		}
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		cfg = mustParse(t, "dump.yaml", string(dump))
	}
}

func TestCompressDefaults(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
http:
  middlewares:
    defaults: {compress: {}}
    own: {compress: {excludedContentTypes: ["Text/HTML; charset=utf-8"], minResponseBodyBytes: 0, encodings: [zstd], defaultEncoding: zstd}}
`)
	for name, want := range map[string]*Compress{
		"defaults": {MinResponseBodyBytes: 1024, Encodings: []string{"gzip", "br", "zstd"}},
		"own":      {ExcludedContentTypes: []string{"text/html"}, MinResponseBodyBytes: 1024, Encodings: []string{"zstd"}, DefaultEncoding: "zstd"},
	} {
		if diff := cmp.Diff(want, cfg.HTTP.Middlewares[name].Compress); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
