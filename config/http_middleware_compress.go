package config

import (
	"fmt"
	"mime"
	"slices"
	"strings"
)

// Compress compresses response bodies. In a loaded Config media types are in lower
// case and have no parameters.
type Compress struct {
	ExcludedContentTypes []string `yaml:"excludedContentTypes" secret:"no" provider:"yes" doc:"Media types of responses that are not compressed, and of requests whose responses are not."`
	IncludedContentTypes []string `yaml:"includedContentTypes" secret:"no" provider:"yes" doc:"Media types to compress; default: all that are neither excluded nor already compressed formats."`
	MinResponseBodyBytes int      `yaml:"minResponseBodyBytes" min:"0" max:"1073741824" provider:"yes" doc:"Minimum size of a body to compress, if its length is known. 0 means the default."`
	DefaultEncoding      string   `yaml:"defaultEncoding" enum:"gzip|br|zstd" provider:"yes" doc:"Encoding for clients that send no Accept-Encoding, or *. Without it, the former get no compression."`
	Encodings            []string `yaml:"encodings" default:"[\"gzip\",\"br\",\"zstd\"]" secret:"no" provider:"yes" doc:"Supported encodings; the first is used if a client has no preference."`
}

const defaultMinCompress = 1024

func (c *Compress) setDefaults() { c.MinResponseBodyBytes = defaultMinCompress }

func (m *Compress) check(c *checker, at string) {
	if len(m.ExcludedContentTypes) > 0 && len(m.IncludedContentTypes) > 0 {
		c.fail(at+".includedContentTypes", "cannot be combined with excludedContentTypes", "keep one of them")
	}
	if m.MinResponseBodyBytes == 0 {
		m.MinResponseBodyBytes = defaultMinCompress
	}
	checkMediaTypes(c, at+".excludedContentTypes", m.ExcludedContentTypes)
	checkMediaTypes(c, at+".includedContentTypes", m.IncludedContentTypes)
	known := []string{"gzip", "br", "zstd"}
	switch {
	case len(m.Encodings) > 0:
		c.listed(at+".encodings", m.Encodings, known, "encoding")
	case c.written(at + ".encodings"):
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
