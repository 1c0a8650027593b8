package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
)

// Keys returns the state of the cluster's encryption keys. It is safe on any goroutine.
func (n *Node) Keys(context.Context) (admin.Keys, error) {
	m := n.Current()
	if m == nil {
		return admin.Keys{}, errNoCluster
	}
	status, err := m.Keys()
	return keysState(status, ""), err
}

// ChangeKeys changes the encryption keys on all nodes, and waits for acknowledgements. It is safe on any goroutine.
func (n *Node) ChangeKeys(ctx context.Context, change admin.KeyChange) (admin.Keys, error) {
	m := n.Current()
	if m == nil {
		return admin.Keys{}, errNoCluster
	}
	fingerprint := change.Fingerprint
	var err error
	switch change.Do {
	case "install":
		fingerprint, err = m.InstallKey(change.Secret)
	case "use":
		err = m.UseKey(fingerprint)
	case "remove":
		err = m.RemoveKey(fingerprint)
	default:
		err = fmt.Errorf("%w: %q is none of install, use, remove", admin.ErrInvalid, change.Do)
	}
	if err != nil {
		return admin.Keys{}, CommandError(err)
	}
	ctx, cancel := context.WithTimeout(ctx, AckWait)
	defer cancel()
	for {
		keys, err := n.Keys(ctx)
		if err != nil || len(keys.Missing) == 0 || backoff.Sleep(ctx, AckPoll) != nil {
			keys.Changed = fingerprint
			return keys, err
		}
	}
}

// errNoCluster is the error for cluster requests to a process that is in no cluster.
var errNoCluster = fmt.Errorf("%w: weir is not in a cluster: set cluster in the configuration", admin.ErrNoSuch)

// keysState converts the state of the keys. changed is the fingerprint of the changed key, or "".
func keysState(k cluster.KeyStatus, changed string) admin.Keys {
	return admin.Keys{
		Fingerprints: k.Fingerprints, Retiring: k.Retiring, Changed: changed,
		Acked: k.Acks.Holders, Missing: k.Acks.Missing,
	}
}

const (
	// AckWait is how long a command waits for the acknowledgements of the other nodes.
	AckWait = 3 * time.Second
	// AckPoll is how often a command checks for acknowledgements.
	AckPoll = 20 * time.Millisecond
)

// CommandError marks errors that the operator can correct as admin.ErrInvalid.
func CommandError(err error) error {
	for _, invalid := range []error{cluster.ErrOrder, cluster.ErrTooMany, cluster.ErrKeyRing, cluster.ErrPlain} {
		if errors.Is(err, invalid) {
			return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		}
	}
	return err
}
