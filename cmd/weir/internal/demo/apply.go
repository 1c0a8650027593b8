package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

// applyConfig is the configuration of each node: one service with two servers.
const applyConfig = `admin: { address: "%s" }
entryPoints: { web: { address: "%s" } }
http:
  routers: { shop: { rule: "PathPrefix(` + "`/`" + `)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://%s" }, { url: "http://%s" } ] } } }
cluster: { name: demo, node: lb-%d, bind: "%s", join: ["%s"], keyFile: "%s", stateFile: "%s" }
`

const applyNodes = 3

// applyScene applies a configuration with wrong server ports to a cluster under load.
type applyScene struct {
	Options
	before, after time.Duration // how long the load runs before and after the change
	addresses     []string      // admin, web and cluster address of each node, then two unused addresses
}

func runApplyScene(ctx context.Context, o Options) error {
	s := &applyScene{Options: o, before: 2 * time.Second, after: 2 * time.Second}
	_, _, err := s.run(ctx)
	return err
}

// run returns the results of each node's clients, and the error with which the configuration was rolled back.
func (s *applyScene) run(ctx context.Context) (got []loadResult, refused, err error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	if s.addresses, err = freeAddresses(3*applyNodes + 2); err != nil {
		return nil, nil, err
	}
	servers := newBackends()
	defer servers.close()
	one, err := servers.http("one")
	if err != nil {
		return nil, nil, err
	}
	two, err := servers.http("two")
	if err != nil {
		return nil, nil, err
	}
	if err := writeClusterKey(dir); err != nil {
		return nil, nil, err
	}
	var files []string
	for i := range applyNodes {
		files = append(files, filepath.Join(dir, fmt.Sprintf("lb-%d.yaml", i+1)))
		if err := os.WriteFile(files[i], s.config(dir, i, one, two), 0o600); err != nil {
			return nil, nil, err
		}
	}
	wrong := s.addresses[3*applyNodes:]
	err = runNodes(ctx, files, s.Options, func(ctx context.Context) error {
		got, refused, err = s.apply(ctx, s.config(dir, 0, wrong[0], wrong[1]))
		return err
	})
	return got, refused, err
}

// config returns the configuration of node i.
func (s *applyScene) config(dir string, i int, servers ...string) []byte {
	own := s.addresses[3*i:]
	return fmt.Appendf(nil, applyConfig, own[0], own[1], servers[0], servers[1], i+1, own[2], s.addresses[2],
		filepath.Join(dir, clusterKeyFile), filepath.Join(dir, fmt.Sprintf("lb-%d.json", i+1)))
}

func (s *applyScene) apply(ctx context.Context, text []byte) (got []loadResult, refused, err error) {
	client, err := admin.NewClient(s.addresses[0])
	if err != nil {
		return nil, nil, err
	}
	want := admin.Apply{Texts: []admin.ConfigText{{File: "new.yaml", Data: text}}}
	if err := awaitNodes(ctx, client, want); err != nil {
		return nil, nil, err
	}
	fmt.Fprintf(s.Out, "Three nodes serve the service shop. In new.yaml, both of its servers have a wrong port:\n"+
		"  weir config apply new.yaml\n\n")
	var loads []*loadGenerator
	for i := range applyNodes {
		load := startLoad(ctx, fmt.Sprintf("lb-%d", i+1), 50, 250*time.Millisecond,
			webClient("http://"+s.addresses[3*i+1]+"/"))
		defer load.stop()
		loads = append(loads, load)
	}
	if err := backoff.Sleep(ctx, s.before); err != nil {
		return nil, nil, err
	}
	_, refused = client.Apply(ctx, want)
	var apiErr *admin.APIError
	if !errors.As(refused, &apiErr) {
		return nil, nil, fmt.Errorf("the wrong configuration was not refused: %w", errors.Join(refused, ctx.Err()))
	}
	if err := backoff.Sleep(ctx, s.after); err != nil {
		return nil, nil, err
	}
	fmt.Fprintf(s.Out, "weir: %v\n\n", refused)
	for _, load := range loads {
		r := load.stop()
		r.print(s.Out)
		got = append(got, r)
	}
	return got, refused, nil
}

// awaitNodes waits until the first node reports that the other nodes accept configurations.
func awaitNodes(ctx context.Context, client *admin.Client, want admin.Apply) error {
	want.DryRun = true
	for {
		result, err := client.Apply(ctx, want)
		if err != nil {
			return err
		}
		ready := 0
		for _, n := range result.Nodes {
			if n.Error == "" {
				ready++
			}
		}
		if ready == applyNodes-1 {
			return nil
		}
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
