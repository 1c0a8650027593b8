package account

import (
	"testing"

	"github.com/weirlb/weir/admin"
)

var messages = map[string]bool{
	`{"id":"1","query":{"action":"list","limit":1000}}`:                                              true,
	`{"id":"1","query":{"action":"list","limit":1001}}`:                                              false,
	`{"id":"1","query":{"action":"list","limit":-1}}`:                                                false,
	`{"id":"1","query":{"action":"close","filter":{"backend":"10.0.0.1:1"},"backend":"10.0.0.1:1"}}`: true,
	`{"id":"1","query":{"action":"close","filter":{"backend":"10.0.0.1:1"}}}`:                        false,
	`{"id":"1","result":{"count":1}}`:                                                                true,
	`{"id":"1","result":{"count":-1}}`:                                                               false,
	`{"id":"1","result":{},"query":{}}`:                                                              false,
	`{"id":"1"}`:                                                                                     false,
}

func TestDecodeMessage(t *testing.T) {
	for text, want := range messages {
		if _, ok := decodeMessage([]byte(messageTag + text)); ok != want {
			t.Errorf("%s: accepted is %v, want %v", text, ok, want)
		}
	}
}

func FuzzDecodeMessage(f *testing.F) {
	for text := range messages {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, ok := decodeMessage([]byte(messageTag + text))
		if !ok || m.Result != nil {
			return
		}
		_, _ = m.Query.filter()
		if n := len(m.Query.first(make([]admin.Connection, maxListed+1))); n > maxListed {
			t.Errorf("the query lists %d connections", n)
		}
	})
}
