package main

import (
	"context"
	"os/exec"
	"strings"
)

// optional is what a balancer may have been built without.
type optional struct {
	args []string // that print how it was built
	says string   // what it prints then
	lack string   // the reason for the results
}

// dropLacking removes the shapes for which the program at path was not built.
func (b balancer) dropLacking(ctx context.Context, path string) {
	for sh, o := range b.optional {
		if said, _ := exec.CommandContext(ctx, path, o.args...).CombinedOutput(); !strings.Contains(string(said), o.says) {
			delete(b.configs, sh)
			b.lacks[sh] = o.lack
		}
	}
}

const noHTTP3 = "this build has no HTTP/3; scripts/bench-rivals.sh installs one that has"
