package config

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/rule/expression"
)

// Retry sends failed requests again. In a loaded Config MaxRequestBodyBytes is from
// 0 to 1 MiB.
type Retry struct {
	Attempts                   int           `yaml:"attempts" need:"true" min:"1" max:"100" provider:"yes" doc:"Maximum number of attempts, including the first."`
	InitialInterval            Duration      `yaml:"initialInterval" max:"1h" provider:"yes" doc:"Delay before the second attempt, randomized by 50%. Later delays grow to twice this value. 0 means no delay."`
	Timeout                    Duration      `yaml:"timeout" max:"24h" provider:"yes" doc:"Time from the start of the request after which no new attempt starts. 0 means no limit."`
	AttemptTimeout             Duration      `yaml:"attemptTimeout" max:"24h" provider:"yes" doc:"Maximum duration of each attempt, from the end of the request to the end of its response. If there is no response by then, the status is 504. 0 means no limit."`
	MaxRequestBodyBytes        int           `yaml:"maxRequestBodyBytes" min:"-1" max:"1048576" provider:"yes" doc:"Number of bytes of a request body to keep for another attempt. Requests with a larger body are not retried. -1 means the maximum, 1 MiB."`
	Status                     []StatusRange `yaml:"status" provider:"yes" doc:"Status codes or ranges that cause a retry, in addition to connection failures."`
	DisableRetryOnNetworkError bool          `yaml:"disableRetryOnNetworkError" provider:"yes" doc:"Disables retries after connection failures."`
	RetryNonIdempotentMethod   bool          `yaml:"retryNonIdempotentMethod" provider:"yes" doc:"Also retries non-idempotent requests, such as POST, that the server may already have processed."`
}

func (r *Retry) setDefaults() { r.MaxRequestBodyBytes = defaultBodyCopy }

func (r *Retry) check(c *checker, at string) {
	limitBodyCopy(&r.MaxRequestBodyBytes)
	checkFinalStatuses(c, at+".status", r.Status)
}

// ErrorPages replaces responses by pages of another service.
type ErrorPages struct {
	Status              []StatusRange  `yaml:"status" need:"true" provider:"yes" doc:"Status codes or ranges of the responses to replace."`
	StatusRewrites      map[string]int `yaml:"statusRewrites" provider:"yes" doc:"Status codes to send to the client, by original status code or range. The narrowest matching range applies."`
	Service             string         `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"Name of the HTTP service that serves the error pages."`
	Query               string         `yaml:"query" secret:"url" provider:"yes" doc:"Path of the error page. {status} is replaced with the status sent to the client, {originalStatus} with the status before statusRewrites, and {url} with the request URL. Default: the request path."`
	ErrorRequestHeaders []string       `yaml:"errorRequestHeaders" secret:"no" provider:"yes" doc:"Request headers to send to the error page service. With an empty list, weir sends only the headers that identify the client. Default: all headers."`
}

func (e *ErrorPages) check(c *checker, at string) {
	checkReference(c, at+".service", &e.Service, "http.services", c.cfg.HTTP.Services)
	c.onlyRouted(at+".service", e.Service)
	checkFinalStatuses(c, at+".status", e.Status)
	for _, key := range sortedKeys(e.StatusRewrites) {
		here := at + ".statusRewrites." + key
		if _, err := ParseStatusRange(key); err != nil {
			c.fail(here, err.Error(), `write it like "404" or "500-504"`)
		}
		if to := e.StatusRewrites[key]; to < 200 || to > 599 || to == 204 || to == 205 || to == 304 {
			c.failf(here, "%d is not the status of a response with a body", to)
		}
	}
	query := strings.NewReplacer("{status}", "", "{originalStatus}", "", "{url}", "").Replace(e.Query)
	if strings.ContainsAny(query, "{}\\#") || strings.ContainsFunc(query, notVisible) || strings.ContainsFunc(query, func(r rune) bool { return r > '~' }) {
		c.fail(at+".query", fmt.Sprintf("%q is not a path, with {status}, {originalStatus} and {url} in it", abbreviated(e.Query)), "percent-encode special characters")
	}
	if c.cfg.Written(at+".errorRequestHeaders") && e.ErrorRequestHeaders == nil {
		e.ErrorRequestHeaders = []string{} // an empty list means no headers, nil means all
	}
	c.tokens(at+".errorRequestHeaders", e.ErrorRequestHeaders, "the name of a header")
}

// Rewrites returns the status rewrites, sorted by range.
func (e *ErrorPages) Rewrites() []StatusRewrite {
	var out []StatusRewrite
	for _, key := range sortedKeys(e.StatusRewrites) {
		if r, err := ParseStatusRange(key); err == nil {
			out = append(out, StatusRewrite{r, e.StatusRewrites[key]})
		}
	}
	return out
}

// StatusRewrite replaces the status of a response.
type StatusRewrite struct {
	From StatusRange
	To   int
}

// checkFinalStatuses rejects informational statuses (1xx).
func checkFinalStatuses(c *checker, at string, list []StatusRange) {
	for i, r := range list {
		if r.First != 0 && r.First < 200 {
			c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("%s is not the status of a final response: those start at 200", r), "")
		}
	}
}

// CircuitBreaker rejects requests for a while when its expression is true.
type CircuitBreaker struct {
	Expression       string   `yaml:"expression" need:"true" secret:"no" provider:"yes" doc:"Condition that opens the circuit. It compares NetworkErrorRatio(), ResponseCodeRatio(from, to, dividedByFrom, dividedByTo) and LatencyAtQuantileMS(quantile) with numbers, and combines them with &&, ||, ! and parentheses."`
	CheckPeriod      Duration `yaml:"checkPeriod" min:"1ms" max:"1h" provider:"yes" doc:"Time between evaluations of the expression."`
	FallbackDuration Duration `yaml:"fallbackDuration" min:"1ms" max:"24h" provider:"yes" doc:"How long the open circuit rejects all requests."`
	RecoveryDuration Duration `yaml:"recoveryDuration" min:"1ms" max:"24h" provider:"yes" doc:"Time after fallbackDuration over which the share of accepted requests grows from none to half."`
	ResponseCode     int      `yaml:"responseCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
}

func (b *CircuitBreaker) setDefaults() {
	b.CheckPeriod = Duration(100 * time.Millisecond)
	b.FallbackDuration = Duration(10 * time.Second)
	b.RecoveryDuration = Duration(10 * time.Second)
	b.ResponseCode = 503
}

func (b *CircuitBreaker) check(c *checker, at string) {
	checkCondition(c, at+".expression", b.Expression, expression.Breaker())
}

// checkCondition checks an expression in the syntax of package expression.
func checkCondition(c *checker, at, text string, functions []expression.Function) {
	if text == "" {
		return // a required one is reported as missing elsewhere
	}
	if _, err := expression.Parse(text, functions); err != nil {
		c.fail(at, err.Error(), "")
	}
}
