package accesslog

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func TestEveryReasonHasACause(t *testing.T) {
	for reason := range reasonEnd {
		for _, protocol := range []Protocol{TCP, UDP, HTTP} {
			r := Record{Protocol: protocol, Reason: reason, Status: 500}
			r.explain()
			if r.Cause == "" {
				t.Errorf("%s %s has no cause", protocol, reason)
			}
		}
	}
}

func TestCauseIsBoundedAndEscaped(t *testing.T) {
	for _, protocol := range []Protocol{TCP, UDP, HTTP} {
		r := Record{Protocol: protocol, Reason: ConnectFailed, Err: errors.New("a\"\n\x1b" + strings.Repeat("x", 9000))}
		before := strings.TrimSuffix(string(AppendCommon(nil, &r)), "\n")
		r.explain()
		const want = `"cannot connect to the server: a\"\u000a\u001bxxx`
		if line := string(AppendCommon(nil, &r)); !strings.HasPrefix(line, before+" "+want) || len(r.Cause) != maxCause {
			t.Errorf("the cause must follow the other fields: %s", line)
		}
		if line := string(AppendJSON(nil, &r)); !strings.Contains(line, `"Cause":`+want) {
			t.Errorf("JSON: %s", line)
		}
	}
}

func TestCauseOmitsURL(t *testing.T) {
	r := Record{Reason: Denied, Err: &url.Error{Op: "Get", URL: "http://a/?key=secret", Err: errors.New("EOF")}}
	r.explain()
	if strings.Contains(r.Cause, "secret") || !strings.HasSuffix(r.Cause, ": EOF") {
		t.Errorf("cause: %s", r.Cause)
	}
}

// countedError counts how often it is formatted.
type countedError struct{ calls int }

func (e *countedError) Error() string { e.calls++; return "counted" }

func TestErrorIsFormattedOnlyForWrittenRecords(t *testing.T) {
	w := New(nil)
	defer w.Close(t.Context())
	b, err := w.NewBuffer(), new(countedError)
	b.Append(&Record{Reason: BadResponse, Err: err})
	first := err.calls
	for range 100 {
		b.Append(&Record{Reason: BadResponse, Err: err}) // within the same second, so it is skipped
	}
	if first == 0 || err.calls != first {
		t.Errorf("formatted %d times for the first record, and %d times in all", first, err.calls)
	}
}
