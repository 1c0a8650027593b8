package config

import (
	"cmp"
	"fmt"
	"mime"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule/expression"
)

// Buffering buffers the bodies of requests and responses. In a loaded Config the two Mem sizes are not 0.
type Buffering struct {
	MaxRequestBodyBytes  int    `yaml:"maxRequestBodyBytes" min:"0" provider:"yes" doc:"Maximum size of a request body. 0 means no limit."`
	MemRequestBodyBytes  int    `yaml:"memRequestBodyBytes" min:"0" max:"16777216" provider:"yes" doc:"Number of bytes of a request body to buffer in memory. Larger bodies go to a temporary file. 0 means the default."`
	MaxResponseBodyBytes int    `yaml:"maxResponseBodyBytes" min:"0" provider:"yes" doc:"Maximum size of a response body. 0 means no limit."`
	MemResponseBodyBytes int    `yaml:"memResponseBodyBytes" min:"0" max:"16777216" provider:"yes" doc:"Number of bytes of a response body to buffer. Larger bodies are streamed. 0 means the default."`
	RequestsOnly         bool   `yaml:"requestsOnly" provider:"yes" doc:"Buffers only request bodies, and streams responses."`
	RetryExpression      string `yaml:"retryExpression" secret:"no" provider:"yes" doc:"Condition for retrying a request. It compares Attempts(), ResponseCode(), IsNetworkError() and RequestMethod() with numbers and strings, and combines them with &&, ||, ! and parentheses."`
	LimitsOnly           bool   `yaml:"limitsOnly" provider:"yes" doc:"Streams all bodies, and only enforces their maximum sizes."`
	ChunkedOnly          bool   `yaml:"chunkedOnly" json:",omitzero" provider:"yes" doc:"Buffers a request body only if it has no Content-Length, and streams other request bodies."`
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

// Compress compresses response bodies. In a loaded Config media types are in lower
// case and have no parameters.
type Compress struct {
	ExcludedContentTypes []string `yaml:"excludedContentTypes" secret:"no" provider:"yes" doc:"Media types to exclude. A response is not compressed if it or its request has one of these types."`
	IncludedContentTypes []string `yaml:"includedContentTypes" secret:"no" provider:"yes" doc:"Media types to compress. Default: all types except excluded types and formats that are already compressed."`
	MinResponseBodyBytes int      `yaml:"minResponseBodyBytes" min:"0" max:"1073741824" provider:"yes" doc:"Minimum size of a response body to compress, if its length is known. 0 means the default."`
	DefaultEncoding      string   `yaml:"defaultEncoding" enum:"gzip|br|zstd" provider:"yes" doc:"Encoding for clients that send no Accept-Encoding header, or the value *. Without this key, clients that send no header get uncompressed responses."`
	Encodings            []string `yaml:"encodings" default:"[\"gzip\",\"br\",\"zstd\"]" secret:"no" provider:"yes" doc:"Encodings to offer. weir uses the first if the client has no preference."`
}

const defaultMinCompress = 1024

func (c *Compress) setDefaults() { c.MinResponseBodyBytes = defaultMinCompress }

func (m *Compress) check(c *checker, at string) {
	if len(m.ExcludedContentTypes) > 0 && len(m.IncludedContentTypes) > 0 {
		c.fail(at+".includedContentTypes", "cannot be combined with excludedContentTypes", "keep one of them")
	}
	m.MinResponseBodyBytes = cmp.Or(m.MinResponseBodyBytes, defaultMinCompress)
	checkMediaTypes(c, at+".excludedContentTypes", m.ExcludedContentTypes)
	checkMediaTypes(c, at+".includedContentTypes", m.IncludedContentTypes)
	known := []string{"gzip", "br", "zstd"}
	switch {
	case len(m.Encodings) > 0:
		c.listed(at+".encodings", m.Encodings, known, "encoding")
	case c.cfg.Written(at + ".encodings"):
		c.fail(at+".encodings", "must not be empty", "without the key, all are offered")
	default:
		m.Encodings = known
	}
	if d := m.DefaultEncoding; d != "" && !slices.Contains(m.Encodings, d) {
		c.failf(at+".defaultEncoding", "%s is not among the encodings", d)
	}
}

// checkMediaTypes checks a list of media types and removes their parameters.
func checkMediaTypes(c *checker, at string, list []string) {
	for i, written := range list {
		media, _, err := mime.ParseMediaType(written)
		if err != nil || !strings.Contains(media, "/") {
			c.fail(fmt.Sprintf("%s[%d]", at, i), fmt.Sprintf("%q is not a media type", abbreviated(written)), `write it like "text/html"`)
			continue
		}
		list[i] = media
	}
}

// RewriteBody rewrites response bodies.
type RewriteBody struct {
	Rewrites         []BodyRewrite `yaml:"rewrites" need:"true" provider:"yes" doc:"Replacements, which are applied in order."`
	ContentTypes     []string      `yaml:"contentTypes" secret:"no" provider:"yes" doc:"Media types to rewrite. Default: all types."`
	Methods          []string      `yaml:"methods" secret:"no" provider:"yes" doc:"Request methods whose responses are rewritten. Default: all methods."`
	MaxBodyBytes     int           `yaml:"maxBodyBytes" min:"1024" max:"67108864" provider:"yes" doc:"Maximum size of a body to rewrite. Larger bodies pass unchanged."`
	KeepLastModified bool          `yaml:"keepLastModified" provider:"yes" doc:"Keeps the Last-Modified header of rewritten responses."`
}

// BodyRewrite replaces the matches of a regular expression.
type BodyRewrite struct {
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to search for."`
	Replacement string `yaml:"replacement" secret:"all" provider:"yes" doc:"Text that replaces each match. $1 stands for the first group."`
}

func (r *RewriteBody) setDefaults() { r.MaxBodyBytes = 16 << 20 }

func (r *RewriteBody) check(c *checker, at string) {
	for i, rewrite := range r.Rewrites {
		c.regexp(fmt.Sprintf("%s.rewrites[%d].regex", at, i), rewrite.Regex)
	}
	checkMediaTypes(c, at+".contentTypes", r.ContentTypes)
	c.tokens(at+".methods", r.Methods, "a method")
}
