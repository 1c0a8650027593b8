package kubernetes

import (
	"context"
	"net/http"
	"time"
)

// A lease that has not been renewed for leaseTime is free.
const (
	leaseTime  = 30 * time.Second
	leaseRenew = 10 * time.Second

	releaseTimeout = time.Second // the end of a provider, such as by a reload, waits for this
)

// lease is an object by which processes agree on who of them writes.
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

// candidate is a process that wants to hold a lease.
type candidate struct {
	client *Client
	path   string // of all leases in the namespace
	name   string
	holder string

	seen   string // revision of another one's lease
	seenAt time.Time
}

// Lead tells report now and then whether this process holds a lease, until the context ends. holder is unique among the processes.
func (c *Client) Lead(ctx context.Context, name, holder string, report func(leads bool, err error)) {
	l := &candidate{client: c, path: "/apis/coordination.k8s.io/v1/namespaces/" + c.config.Namespace + "/leases", name: name, holder: holder}
	for {
		leads, err := l.renew(ctx, time.Now())
		if ctx.Err() == nil {
			report(leads, err)
		}
		if !sleep(ctx, leaseRenew) {
			if leads || err != nil { // a renewal without an answer may have taken it
				l.release()
			}
			return
		}
	}
}

// renew takes the lease if it is free, and renews it if it is ours.
func (l *candidate) renew(ctx context.Context, now time.Time) (leads bool, err error) {
	var have lease
	err = l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have)
	switch code := codeOf(err); {
	case code == http.StatusNotFound:
		err = l.client.call(ctx, http.MethodPost, l.path, "application/json", l.next("", now), nil)
	case err != nil:
		return false, err
	case have.Spec.Holder == l.holder || have.Spec.Holder == "" || l.expired(&have, now):
		err = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", l.next(have.Metadata.ResourceVersion, now), nil)
	default:
		return false, nil
	}
	if codeOf(err) == http.StatusConflict { // another one was faster
		return false, nil
	}
	return err == nil, err
}

// expired reports whether the lease of another one has not changed for too long. Clocks of machines differ, so only this one's counts.
func (l *candidate) expired(have *lease, now time.Time) bool {
	if have.Metadata.ResourceVersion != l.seen {
		l.seen, l.seenAt = have.Metadata.ResourceVersion, now
		return false
	}
	return now.Sub(l.seenAt) > max(leaseTime, time.Duration(have.Spec.Seconds)*time.Second)
}

// next returns the lease as it is to be.
func (l *candidate) next(revision string, now time.Time) *lease {
	const micro = "2006-01-02T15:04:05.000000Z07:00"
	return &lease{
		"coordination.k8s.io/v1", "Lease", leaseMetadata{l.name, revision},
		leaseSpec{l.holder, int(leaseTime.Seconds()), now.UTC().Format(micro)},
	}
}

// release lets another one take the lease at once.
func (l *candidate) release() {
	ctx, cancel := context.WithTimeout(context.Background(), l.client.releaseTimeout)
	defer cancel()
	var have lease
	if l.client.call(ctx, http.MethodGet, l.path+"/"+l.name, "", nil, &have) == nil && have.Spec.Holder == l.holder {
		free := l.next(have.Metadata.ResourceVersion, time.Now())
		free.Spec.Holder = ""
		_ = l.client.call(ctx, http.MethodPut, l.path+"/"+l.name, "application/json", free, nil) // else it expires
	}
}
