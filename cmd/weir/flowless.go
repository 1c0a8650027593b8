package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// flowlessNote says how to find the clients of the busiest entrypoint that does not record them. It returns "" if no
// such entrypoint has had traffic recently.
func flowlessNote(entrypoints []admin.EntrypointTraffic) string {
	busy := slices.DeleteFunc(slices.Clone(entrypoints), func(e admin.EntrypointTraffic) bool {
		return !e.Flowless || e.Last5m.Datagrams == 0
	})
	if len(busy) == 0 {
		return ""
	}
	e := slices.MaxFunc(busy, func(a, b admin.EntrypointTraffic) int {
		return cmp.Compare(a.Last10s.Datagrams, b.Last10s.Datagrams)
	})
	ports := e.Address[strings.LastIndexByte(e.Address, ':')+1:]
	return fmt.Sprintf("UDP clients of %s are neither listed nor in the access log (affinity: none). To see them, run:\n"+
		"  sudo tcpdump -qni any -c 100 'inbound and udp dst portrange %s'\n", printable(e.Name), printable(ports))
}

// mentionFlowless prints flowlessNote, unless the filters of "weir connections" exclude such traffic.
func mentionFlowless(cmd *cobra.Command) {
	if cmp.Or(flagValue(cmd, "protocol"), "udp") != "udp" || wantsJSON(cmd) {
		return
	}
	_ = call(cmd, func(ctx context.Context, c *admin.Client) error { // the note is optional
		report, err := c.Top(ctx, maxListed)
		if err != nil {
			return err
		}
		service := flagValue(cmd, "service")
		if service == "" || slices.ContainsFunc(report.Services, func(s admin.ServiceTraffic) bool {
			return s.Service == service && s.Protocol == "udp"
		}) {
			fmt.Fprint(cmd.ErrOrStderr(), flowlessNote(report.Entrypoints))
		}
		return nil
	})
}
