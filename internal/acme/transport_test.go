package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
	"github.com/go-acme/lego/v5/acme/api"
)

// The scheduler decides when to order again, so lego must neither wait nor repeat the request.
func TestRefusedOrderIsNotRepeated(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		status, retryAfter int
		body, detail       string
	}{
		{429, 7200, `{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many"}`, "too many"},
		{503, 600, `{"detail": "maintenance"}`, "maintenance"},
		{502, 0, "<html>", "Bad Gateway"},
	} {
		t.Run(tt.detail, func(t *testing.T) {
			var orders atomic.Int32
			ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Replay-Nonce", "bm9uY2U")
				if r.Method != http.MethodPost {
					fmt.Fprintf(w, `{"newNonce": %[1]q, "newAccount": %[1]q, "newOrder": %[1]q}`, "https://"+r.Host)
					return
				}
				orders.Add(1)
				w.Header().Set("Retry-After", fmt.Sprint(tt.retryAfter))
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			}))
			defer ca.Close()
			core, err := api.New(&http.Client{Transport: recordingTransport{ca.Client().Transport}}, "weir", ca.URL, ca.URL, key)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			ctx, info := withResponseInfo(ctx)
			_, err = core.Orders.New(ctx, []string{"a.example"}, nil)
			if p, ok := errors.AsType[*lego.ProblemDetails](err); !ok || p.HTTPStatus != tt.status || p.Detail != tt.detail {
				t.Errorf("got %v, want the problem %d %q", err, tt.status, tt.detail)
			}
			want := responseInfo{tt.status, time.Duration(tt.retryAfter) * time.Second}
			if *info != want || orders.Load() != 1 {
				t.Errorf("got %+v after %d requests, want %+v after one", *info, orders.Load(), want)
			}
		})
	}
}
