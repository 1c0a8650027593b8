package longpoll

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// streamTimeout is the idle timeout of a stream. Nomad sends {} every few seconds.
const streamTimeout = 2 * time.Minute

// Stream calls each for every JSON value of a streaming response. It returns the error that ends the stream.
func (c *Client) Stream(ctx context.Context, path string, query url.Values, each func(json.RawMessage) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(streamTimeout, func() { cancel(fmt.Errorf("%s has sent nothing for %s", path, streamTimeout)) })
	defer silent.Stop()
	req, err := c.request(ctx, path, query)
	if err != nil {
		return err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return &StatusError{Code: resp.StatusCode, Path: path}
	}
	body := &io.LimitedReader{R: resp.Body}
	for decoder := json.NewDecoder(body); ; silent.Reset(streamTimeout) {
		body.N = maxResponse
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return errors.Join(context.Cause(ctx), fmt.Errorf("the stream of %s has ended: %w", path, err))
		}
		if err := each(value); err != nil {
			return fmt.Errorf("the stream of %s is not valid: %w", path, err)
		}
	}
}
