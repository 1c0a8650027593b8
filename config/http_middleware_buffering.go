package config

import (
	"cmp"

	"github.com/weirlb/weir/internal/rule/expression"
)

// Buffering buffers the bodies of requests and responses in memory. In a loaded
// Config the two Mem sizes are not 0.
type Buffering struct {
	MaxRequestBodyBytes  int    `yaml:"maxRequestBodyBytes" min:"0" provider:"yes" doc:"Maximum size of a request body; 0 = no limit."`
	MemRequestBodyBytes  int    `yaml:"memRequestBodyBytes" min:"0" max:"16777216" provider:"yes" doc:"Bytes of a request body to buffer; larger bodies are streamed. 0 means the default."`
	MaxResponseBodyBytes int    `yaml:"maxResponseBodyBytes" min:"0" provider:"yes" doc:"Maximum size of a response body; 0 = no limit."`
	MemResponseBodyBytes int    `yaml:"memResponseBodyBytes" min:"0" max:"16777216" provider:"yes" doc:"Bytes of a response body to buffer; larger bodies are streamed. 0 means the default."`
	RequestsOnly         bool   `yaml:"requestsOnly" provider:"yes" doc:"Buffer only request bodies, and stream responses."`
	RetryExpression      string `yaml:"retryExpression" secret:"no" provider:"yes" doc:"When to send a request again: Attempts(), ResponseCode(), IsNetworkError() and RequestMethod(), compared with numbers and text, combined by && || ! ( )."`
}

const defaultBufferBytes = 1 << 20

func (b *Buffering) setDefaults() {
	b.MemRequestBodyBytes, b.MemResponseBodyBytes = defaultBufferBytes, defaultBufferBytes
}

func (b *Buffering) check(c *checker, at string) {
	b.MemRequestBodyBytes = cmp.Or(b.MemRequestBodyBytes, defaultBufferBytes)
	b.MemResponseBodyBytes = cmp.Or(b.MemResponseBodyBytes, defaultBufferBytes)
	checkCondition(c, at+".retryExpression", b.RetryExpression, expression.Retry())
}
