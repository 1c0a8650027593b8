package ecs

import (
	"bytes"
	"io"
	"net/http"
	"regexp"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
)

const maxResponse = 64 << 20 // bytes

// numericSizes match fields that weir does not use. Emulators such as moto send a container's sizes as numbers, where
// ECS sends strings, and the SDK would reject the whole response. A literal prefix makes each search fast.
var numericSizes = []*regexp.Regexp{regexp.MustCompile(`("cpu":)\s*\d+`), regexp.MustCompile(`("memory":)\s*\d+`)}

// responseFilter limits the size of responses, and clears the fields that numericSizes match.
type responseFilter struct{ next sdk.HTTPClient }

func (f responseFilter) Do(req *http.Request) (*http.Response, error) {
	resp, err := f.next.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxResponse))
	if err != nil {
		return nil, err
	}
	for _, size := range numericSizes {
		body = size.ReplaceAll(body, []byte("${1}null"))
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}
