package config

// Retry sends failed requests again. In a loaded Config MaxRequestBodyBytes is from
// 0 to 1 MiB.
type Retry struct {
	Attempts                   int           `yaml:"attempts" need:"true" min:"1" max:"100" provider:"yes" doc:"Maximum number of attempts, including the first."`
	InitialInterval            Duration      `yaml:"initialInterval" max:"1h" provider:"yes" doc:"Delay before the second attempt, varied by half at random; it grows to twice that. 0 = none."`
	Timeout                    Duration      `yaml:"timeout" max:"24h" provider:"yes" doc:"Time after the start of the request in which attempts may start. 0 = no limit."`
	AttemptTimeout             Duration      `yaml:"attemptTimeout" max:"24h" provider:"yes" doc:"Maximum time of each attempt, from the end of the request to that of its response; 504 if there is no response then. 0 = no limit."`
	MaxRequestBodyBytes        int           `yaml:"maxRequestBodyBytes" min:"-1" max:"1048576" provider:"yes" doc:"Bytes of a request body that are kept for another attempt; requests with more are not retried. -1 means the maximum, 1 MiB."`
	Status                     []StatusRange `yaml:"status" provider:"yes" doc:"Response statuses, and ranges of them, to retry after, in addition to connection failures."`
	DisableRetryOnNetworkError bool          `yaml:"disableRetryOnNetworkError" provider:"yes" doc:"Do not retry after connection failures."`
	RetryNonIdempotentMethod   bool          `yaml:"retryNonIdempotentMethod" provider:"yes" doc:"Also retry requests that may have had an effect, such as POST."`
}

func (r *Retry) setDefaults() { r.MaxRequestBodyBytes = defaultBodyCopy }

func (r *Retry) check(c *checker, at string) {
	limitBodyCopy(&r.MaxRequestBodyBytes)
	checkFinalStatuses(c, at+".status", r.Status)
}

// ErrorPages replaces responses by pages of another service.
type ErrorPages struct {
	Status              []StatusRange  `yaml:"status" need:"true" provider:"yes" doc:"Statuses, and ranges of them, of responses to replace."`
	StatusRewrites      map[string]int `yaml:"statusRewrites" provider:"yes" doc:"Statuses to send to the client instead, by original status or range; the narrowest match is used."`
	Service             string         `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"HTTP service with the pages."`
	Query               string         `yaml:"query" secret:"url" provider:"yes" doc:"Path of the page. {status} is the status sent to the client, {originalStatus} the one before statusRewrites, {url} the URL of the request. Default: the path of the request."`
	ErrorRequestHeaders []string       `yaml:"errorRequestHeaders" secret:"no" provider:"yes" doc:"Request headers to send to the service of the pages; default: all. With an empty list, only those that identify the client."`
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
