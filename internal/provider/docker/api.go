package docker

import (
	"context"

	moby "github.com/moby/moby/client"
)

// api holds the methods of Docker's client library that weir calls, all of which only read. A field of type *moby.Client would make the
// linker keep every method of the library.
type api struct {
	ClientVersion    func() string
	Ping             func(context.Context, moby.PingOptions) (moby.PingResult, error)
	Events           func(context.Context, moby.EventsListOptions) moby.EventsResult
	ContainerList    func(context.Context, moby.ContainerListOptions) (moby.ContainerListResult, error)
	ContainerInspect func(context.Context, string, moby.ContainerInspectOptions) (moby.ContainerInspectResult, error)
	ServiceList      func(context.Context, moby.ServiceListOptions) (moby.ServiceListResult, error)
	TaskList         func(context.Context, moby.TaskListOptions) (moby.TaskListResult, error)
	NodeList         func(context.Context, moby.NodeListOptions) (moby.NodeListResult, error)
	NetworkList      func(context.Context, moby.NetworkListOptions) (moby.NetworkListResult, error)
}

func apiOf(c *moby.Client) api {
	return api{
		ClientVersion: c.ClientVersion, Ping: c.Ping, Events: c.Events, ContainerList: c.ContainerList, ContainerInspect: c.ContainerInspect,
		ServiceList: c.ServiceList, TaskList: c.TaskList, NodeList: c.NodeList, NetworkList: c.NetworkList,
	}
}
