package config

import "context"

// These names are kept for programs that were written for former releases.

// MaxClusterAddresses is how many virtual IPs a cluster could have in former releases.
//
// Deprecated: use MaxVirtualIPs.
const MaxClusterAddresses = 24

// Free is the former name of RawOptions.
//
// Deprecated: use RawOptions.
type Free = RawOptions

// Propagation is the former name of EmptyObject.
//
// Deprecated: use EmptyObject.
type Propagation = EmptyObject

// Edit describes how a result of [Loader.LoadChanges] differs from its base.
//
// Deprecated: files are always loaded whole, so no function returns an Edit.
type Edit struct {
	Paths         []string // of the changed objects
	Names         []string // that these objects have or refer to
	Before, After *Config  // excerpts with these objects
}

// EditOf returns nil, which means that c was not derived from base.
//
// Deprecated: files are always loaded whole.
func (c *Config) EditOf(base *Config) *Edit { return nil }

// Snapshot is the optional argument that [WatchChanges] provides for [Loader.LoadChanges].
//
// Deprecated: use WatchOrPoll and Loader.Load, which need no snapshot.
type Snapshot struct{}

// LoadChanges returns nil, which tells the caller to call [Loader.Load].
//
// Deprecated: use Load.
func (l Loader) LoadChanges(base *Config, snapshot *Snapshot) *Config { return nil }

// WatchChanges is like [WatchOrPoll]. It calls load with a nil snapshot.
//
// Deprecated: use WatchOrPoll.
func WatchChanges(ctx context.Context, current *Config, load func(*Snapshot) (*Config, error), out func(*Config, error),
	polled func(error)) error {
	return WatchOrPoll(ctx, current, func() (*Config, error) { return load(nil) }, out, polled)
}

// NewDocumentParser returns [Document].
//
// Deprecated: use Document.
func NewDocumentParser() func(name string, data []byte) (map[string]any, error) { return Document }
