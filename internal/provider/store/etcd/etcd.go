// Package etcd reads keys from etcd with its official client.
package etcd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/status"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider/store"
)

// Options configure [Open].
type Options struct {
	Root               string // the root key
	Username, Password string
	TLS                func() (*tls.Config, error) // nil means no TLS, unless the endpoint is an https URL
}

const (
	maxResponse  = 128 << 20        // bytes
	pingInterval = 15 * time.Second // a connection gets a ping after this much silence, and as long to respond
	loginTimeout = 15 * time.Second
)

// client is a connection to one member of the cluster.
type client struct {
	etcd     *etcd.Client
	endpoint string
	prefix   string
	revision int64          // of the last Read
	content  *store.Content // of the last Read; nil if that has failed
	pending  pending

	changed chan int64 // holds the revision of the latest change; nil while no watch runs
	ended   chan error // receives the result of the watch
}

// Open returns a client for HOST:PORT or the URL of a member, and logs in. The client lasts until ctx ends.
func Open(ctx context.Context, endpoint string, o Options) (_ store.System, err error) {
	c := &client{endpoint: store.BaseURL(endpoint, o.TLS != nil), prefix: strings.TrimRight(o.Root, "/") + "/"}
	config := etcd.Config{
		Context: ctx, Endpoints: []string{c.endpoint}, Username: o.Username, Password: o.Password, Logger: zap.NewNop(),
		DialTimeout: loginTimeout, DialKeepAliveTime: pingInterval, DialKeepAliveTimeout: pingInterval,
		MaxCallRecvMsgSize: maxResponse, MaxUnaryRetries: 2, // the second attempt has a renewed token
		DialOptions: []grpc.DialOption{
			grpc.WithNoProxy(), grpc.WithChainUnaryInterceptor(failFast),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: store.DialTimeout}),
		},
	}
	if o.TLS != nil {
		if config.TLS, err = o.TLS(); err != nil {
			return nil, err
		}
	}
	if c.etcd, err = etcd.New(config); err != nil {
		return nil, c.describe(err)
	}
	return c, nil
}

// failFast makes a request return a connection's error instead of waiting, so that the next member is tried.
func failFast(ctx context.Context, method string, request, response any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	return invoke(ctx, method, request, response, conn, append(slices.Clip(options), grpc.WaitForReady(false))...)
}

// describe adds the endpoint to an error, and removes gRPC's prefix.
func (c *client) describe(err error) error {
	message := status.Convert(err).Message()
	if strings.Contains(message, "keepalive ping failed") { // gRPC has no error value for this
		return fmt.Errorf("%s: no response to a ping: %w", c.endpoint, os.ErrDeadlineExceeded)
	}
	return fmt.Errorf("%s: %s", c.endpoint, message)
}

func (c *client) Close() { _ = c.etcd.Close() }

func (c *client) Read(ctx context.Context) (_ *store.Content, err error) {
	if c.content != nil {
		if c.content, err = c.readEvents(ctx); err != nil {
			return nil, c.describe(err)
		}
	}
	if c.content == nil {
		c.content, err = c.readAll(ctx)
	}
	return c.content, err
}

func (c *client) readAll(ctx context.Context) (*store.Content, error) {
	response, err := c.etcd.Get(ctx, c.prefix, etcd.WithPrefix())
	if err != nil {
		return nil, c.describe(err)
	}
	c.revision = response.Header.GetRevision()
	content := new(store.Content)
	for _, pair := range response.Kvs {
		if err := content.Put(strings.TrimPrefix(string(pair.Key), c.prefix), string(pair.Value)); err != nil {
			return nil, c.describe(err)
		}
	}
	return content, nil
}

// Wait watches from the revision after the last Read, so it misses no change. It returns at once after a compaction.
func (c *client) Wait(ctx context.Context) error {
	if c.changed == nil {
		changed, ended, from := make(chan int64, 1), make(chan error, 1), c.revision+1
		c.changed, c.ended = changed, ended
		go panics.Guard(ctx, func() { ended <- c.watch(from, changed) })()
	}
	for resync := time.After(store.ResyncInterval); ; {
		select {
		case revision := <-c.changed:
			if revision > c.revision {
				return nil
			}
		case err := <-c.ended:
			c.changed = nil
			if err != nil {
				return c.describe(err)
			}
			return nil
		case <-resync:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watch keeps the revision of the latest change in changed. It returns nil if the revision from has been compacted. It
// uses the plain stream, because the client's Watch hides connection failures.
func (c *client) watch(from int64, changed chan int64) error {
	ctx, cancel := context.WithCancel(etcd.WithRequireLeader(c.etcd.Ctx()))
	defer cancel()
	stream, err := pb.NewWatchClient(c.etcd.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(maxResponse))
	if err != nil {
		return err
	}
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte(c.prefix), RangeEnd: []byte(etcd.GetPrefixRangeEnd(c.prefix)), StartRevision: from,
	}}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
		return err
	}
	for {
		switch response, err := stream.Recv(); {
		case err != nil || response.CompactRevision != 0:
			return err
		case response.Canceled:
			return errors.New(response.CancelReason)
		case len(response.Events) > 0:
			c.pending.add(response)
			select {
			case <-changed:
			default:
			}
			changed <- response.Header.GetRevision()
		}
	}
}
