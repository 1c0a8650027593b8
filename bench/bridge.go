package main

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// addToBridge adds a host to the bridge br0 of this namespace: a network namespace with an address, which lasts as long as holder. via is the command
// that enters it. After an error, holder may still have to be stopped.
func addToBridge(ctx context.Context, dir, port, addr string) (holder *tool, via []string, err error) {
	if holder, via, err = newNamespace(dir); err != nil {
		return nil, nil, err
	}
	pid := strconv.Itoa(holder.p.PID)
	for _, line := range [][]string{
		strings.Fields("ip link add " + port + " type veth peer name eth0 netns " + pid),
		strings.Fields("ip link set " + port + " master br0 up"),
		slices.Concat(via, strings.Fields("ip link set lo up")),
		slices.Concat(via, strings.Fields("ip address add "+addr+"/24 dev eth0")),
		slices.Concat(via, strings.Fields("ip link set eth0 up")),
	} {
		if err := runLine(ctx, "", line...); err != nil {
			return holder, via, err
		}
	}
	return holder, via, nil
}
