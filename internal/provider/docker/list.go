package docker

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	moby "github.com/moby/moby/client"
)

// list returns the containers that take part in routing. If ids is not empty, it lists only those containers.
func (c *client) list(ctx context.Context, ids ...string) ([]container, error) {
	options := moby.ContainerListOptions{All: true}
	if len(ids) > 0 {
		options.Filters = moby.Filters{}.Add("id", ids...)
	}
	all, err := readList[container](ctx, c, &c.api.ContainerList, options)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(c container) bool { return !c.routable() })
	for i := range all {
		if err := c.complete(ctx, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// complete inspects a container if its entry in the list is not enough. Podman's lists may lack the health, the network mode and the exposed
// ports, and no list has the host name by which weir may have to recognize its own container.
func (c *client) complete(ctx context.Context, of *container) error {
	required := of.HostConfig.NetworkMode == ""
	if of.fault != "" || !required && !c.podman && !c.identity.hasAddressOf(of) {
		return nil
	}
	err := c.inspect(ctx, of)
	if statusOf(err) == http.StatusNotFound || refused(err) && !required {
		return nil // a container that has just been removed causes an event
	}
	return err
}

// inspect adds the details of a container to its entry.
func (c *client) inspect(ctx context.Context, of *container) error {
	var raw json.RawMessage
	err := c.read(ctx, func(ctx context.Context) error {
		_, err := c.api.ContainerInspect(ctx, of.ID, moby.ContainerInspectOptions{})
		return err
	}, func(r io.Reader) error { return json.NewDecoder(r).Decode(&raw) })
	if _, invalid := errors.AsType[*json.SyntaxError](err); err != nil && !invalid {
		return err
	}
	var details struct {
		HostConfig struct{ NetworkMode string }
		State      struct{ Health health }
		Config     struct {
			Hostname     string
			ExposedPorts map[string]struct{}
		}
	}
	if err == nil {
		err = json.Unmarshal(raw, &details)
	}
	if err != nil {
		of.fail(err)
		return nil
	}
	of.HostConfig, of.Health, of.hostname = details.HostConfig, details.State.Health, details.Config.Hostname
	for text := range details.Config.ExposedPorts {
		number, protocol, _ := strings.Cut(text, "/")
		if n, err := strconv.ParseUint(number, 10, 16); err == nil {
			of.expose(uint16(n), protocol)
		}
	}
	return nil
}
