//go:build slim

package kubernetes

import (
	"time"

	"github.com/weirlb/weir/internal/flavor"
)

var errSlim = flavor.Missing("the Kubernetes client")

// Config describes an API server, to which the slim build cannot connect.
type Config struct{ Server, Namespace string }

// InCluster finds no configuration in the slim build.
func InCluster() (c *Config, ok bool) { return nil, false }

// Override returns c.
func (c *Config) Override(_, _, _ string) *Config { return c }

// FromFile fails in the slim build.
func FromFile(string) (*Config, error) { return nil, errSlim }

func newConnection(*Config, time.Duration) (*connection, error) { return nil, errSlim }

func isConnectionLost(error) bool { return false }
