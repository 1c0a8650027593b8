package aws

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/weirlb/weir/internal/backoff"
)

// weir needs few operations of EC2 and Systems Manager, whose packages are among the SDK's largest. It therefore
// encodes these requests itself. The credentials, the signature and the rules for retries come from the SDK.

const (
	maxResponse = 64 << 20 // bytes
	maxPages    = 1000
)

// Pages calls read with the token of each page, starting with nil, until read returns no further token.
func Pages(read func(token *string) (next *string, err error)) error {
	var token *string
	for range maxPages {
		var err error
		if token, err = read(token); err != nil || sdk.ToString(token) == "" {
			return err
		}
	}
	return fmt.Errorf("the result has more than %d pages", maxPages)
}

// apiError is an error response. Its methods tell the SDK whether to retry.
type apiError struct {
	status  int
	Code    string `xml:"Errors>Error>Code" json:"__type"`
	Message string `xml:"Errors>Error>Message"`
}

func (e *apiError) Error() string {
	return fmt.Sprintf("status %d: %.100s: %.500s", e.status, e.Code, e.Message)
}

func (e *apiError) ErrorCode() string   { return e.Code }
func (e *apiError) HTTPStatusCode() int { return e.status }

// call posts a request to a service, such as ec2, and returns the body of the response.
func call(ctx context.Context, c sdk.Config, service string, header http.Header, body []byte) ([]byte, error) {
	retryer := retry.NewStandard()
	for attempt := 1; ; attempt++ {
		req, err := signedRequest(ctx, c, service, header, body)
		if err != nil {
			return nil, err
		}
		text, err := send(c, req)
		if err == nil || attempt >= c.RetryMaxAttempts || !retryer.IsErrorRetryable(err) {
			return text, err
		}
		delay, delayErr := retryer.RetryDelay(attempt, err)
		if delayErr != nil || backoff.Sleep(ctx, delay) != nil {
			return nil, err
		}
	}
}

func signedRequest(ctx context.Context, c sdk.Config, service string, header http.Header,
	body []byte) (*http.Request, error) {
	address, err := endpoint(ctx, c, service)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header.Clone()
	credentials, err := c.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("get credentials: %w", err)
	}
	sum := sha256.Sum256(body)
	err = signer.NewSigner().SignHTTP(ctx, credentials, req, hex.EncodeToString(sum[:]), service, c.Region, time.Now())
	return req, err
}

func send(c sdk.Config, req *http.Request) ([]byte, error) {
	resp, err := c.HTTPClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxResponse))
	if err != nil || resp.StatusCode == http.StatusOK {
		return text, err
	}
	failure := &apiError{status: resp.StatusCode}
	if json.Unmarshal(text, failure) != nil && xml.Unmarshal(text, failure) != nil {
		failure.Message = string(text)
	}
	return nil, failure
}

// endpoint returns the URL of a service. AWS_ENDPOINT_URL and its variants take precedence.
func endpoint(ctx context.Context, c sdk.Config, service string) (string, error) {
	type source interface {
		GetServiceBaseEndpoint(ctx context.Context, id string) (string, bool, error)
	}
	for _, s := range c.ConfigSources {
		if s, ok := s.(source); ok {
			if address, found, err := s.GetServiceBaseEndpoint(ctx, service); found || err != nil {
				return address, err
			}
		}
	}
	if c.BaseEndpoint != nil {
		return *c.BaseEndpoint, nil
	}
	// The services of a region share a domain, which depends on the region's partition.
	e, err := sts.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, sts.EndpointParameters{Region: &c.Region})
	return "https://" + service + strings.TrimPrefix(e.URI.Host, "sts"), err
}
