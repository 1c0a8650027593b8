package config

import (
	"fmt"
	"strings"
)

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
	if c.written(at+".errorRequestHeaders") && e.ErrorRequestHeaders == nil {
		e.ErrorRequestHeaders = []string{} // an empty list means no headers, nil means all
	}
	for i, name := range e.ErrorRequestHeaders {
		if !isToken(name) {
			c.failf(fmt.Sprintf("%s.errorRequestHeaders[%d]", at, i), "%q is not the name of a header", abbreviated(name))
		}
	}
}

// checkFinalStatuses rejects informational statuses (1xx).
func checkFinalStatuses(c *checker, at string, list []StatusRange) {
	for i, r := range list {
		if r.First != 0 && r.First < 200 {
			c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("%s is not the status of a final response: those start at 200", r), "")
		}
	}
}
