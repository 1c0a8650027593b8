package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// A lease expires if it is not renewed for leaseTime.
const (
	leaseTime  = 30 * time.Second
	leaseRenew = 10 * time.Second

	releaseTimeout = time.Second // stopping a provider, as in a reload, may take this long
)

// lease is the object with which processes elect a leader.
type lease struct {
	APIVersion string        `json:"apiVersion"`
	Kind       string        `json:"kind"`
	Metadata   leaseMetadata `json:"metadata"`
	Spec       leaseSpec     `json:"spec"`
}

type leaseMetadata struct {
	Name            string `json:"name"`
	ResourceVersion string `json:"resourceVersion,omitempty"`
}

type leaseSpec struct {
	Holder  string `json:"holderIdentity"`
	Seconds int    `json:"leaseDurationSeconds"`
	Renewed string `json:"renewTime"`
}

// candidate is a process that takes part in the election.
type candidate struct {
	client *Client
	path   string // path of the namespace's leases
	name   string
	holder string

	seen   string // the last revision seen while another process held the lease
	seenAt time.Time
}

// newHolder returns a unique identity.
func newHolder() string {
	host, _ := os.Hostname()
	return cmp.Or(host, "weir") + " " + rand.Text()
}

// Lease is this process's part in the election of a leader. It is not safe for concurrent use.
type Lease struct {
	candidate
	mayHold bool
}

// NewLease returns the named lease in the client's namespace. It sends no request.
func (c *Client) NewLease(name string) *Lease {
	path := "/apis/coordination.k8s.io/v1/namespaces/" + c.config.Namespace + "/leases"
	return &Lease{candidate: candidate{client: c, path: path, name: name, holder: newHolder()}}
}

// Renew reports whether this process is the leader for the next 30 seconds.
func (l *Lease) Renew(ctx context.Context) (leads bool, err error) {
	leads, err = l.renew(ctx, time.Now())
	l.mayHold = leads || err != nil // a renewal that got no response may have succeeded
	return leads, err
}

// Release gives up the lease if this process holds it.
func (l *Lease) Release() {
	if l.mayHold {
		l.mayHold = false
		l.release()
	}
}

// Lead periodically reports whether this process holds the lease, until ctx ends. holder must be unique.
func (c *Client) Lead(ctx context.Context, name, holder string, report func(leads bool, err error)) {
	l := c.NewLease(name)
	l.holder = holder
	defer l.Release()
	for {
		leads, err := l.Renew(ctx)
		if ctx.Err() == nil {
			report(leads, err)
		}
		if backoff.Sleep(ctx, leaseRenew) != nil {
			return
		}
	}
}

// renew acquires the lease if it is free, or renews it if this process holds it.
func (l *candidate) renew(ctx context.Context, now time.Time) (leads bool, err error) {
	var have lease
	err = l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have)
	switch code := codeOf(err); {
	case code == http.StatusNotFound:
		err = l.client.call(ctx, http.MethodPost, l.path, "application/json", l.next("", now), nil)
	case err != nil:
		return false, err
	case have.Spec.Holder == l.holder || have.Spec.Holder == "" || l.expired(&have, now):
		next := l.next(have.Metadata.ResourceVersion, now)
		err = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", next, nil)
	default:
		return false, nil
	}
	if codeOf(err) == http.StatusConflict { // another process was faster
		return false, nil
	}
	return err == nil, err
}

// expired reports whether another holder has not renewed the lease in time. It uses only the local clock.
func (l *candidate) expired(have *lease, now time.Time) bool {
	if have.Metadata.ResourceVersion != l.seen {
		l.seen, l.seenAt = have.Metadata.ResourceVersion, now
		return false
	}
	return now.Sub(l.seenAt) > max(leaseTime, time.Duration(have.Spec.Seconds)*time.Second)
}

// next returns the lease with this process as its holder.
func (l *candidate) next(revision string, now time.Time) *lease {
	const micro = "2006-01-02T15:04:05.000000Z07:00"
	return &lease{
		"coordination.k8s.io/v1", "Lease", leaseMetadata{l.name, revision},
		leaseSpec{l.holder, int(leaseTime.Seconds()), now.UTC().Format(micro)},
	}
}

// release lets another process acquire the lease at once.
func (l *candidate) release() {
	ctx, cancel := context.WithTimeout(context.Background(), l.client.releaseTimeout)
	defer cancel()
	var have lease
	if l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have) == nil && have.Spec.Holder == l.holder {
		free := l.next(have.Metadata.ResourceVersion, time.Now())
		free.Spec.Holder = ""
		_ = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", free, nil) // or it expires
	}
}
