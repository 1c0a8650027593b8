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

// applyConfig is the configuration of a node of the scene: one service with two servers.
const applyConfig = `admin: { address: "%s" }
entryPoints: { web: { address: "%s" } }
http:
  routers: { shop: { rule: "PathPrefix(` + "`/`" + `)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://%s" }, { url: "http://%s" } ] } } }
cluster: { name: demo, node: lb-%d, bind: "%s", join: ["%s"], keyFile: "%s", stateFile: "%s" }
`

const applyNodes = 3

// applyScene writes all servers of a service with a wrong port, and applies that on a cluster under load.
type applyScene struct {
	Options
	lead, end time.Duration // before and after
	addresses []string      // admin, web and cluster of each node, then two on which nobody listens
}

func runApplyScene(ctx context.Context, o Options) error {
	s := &applyScene{Options: o, lead: 2 * time.Second, end: 2 * time.Second}
	_, _, err := s.run(ctx)
	return err
}

// run runs the scene. It returns what the clients of each node got, and why the configuration was taken back.
func (s *applyScene) run(ctx context.Context) (got []loadResult, refused, err error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	if s.addresses, err = freeAddresses(3*applyNodes + 2); err != nil {
		return nil, nil, err
	}
	backends := newDemoBackends()
	defer backends.close()
	one, err := backends.http("one")
	if err != nil {
		return nil, nil, err
	}
	two, err := backends.http("two")
	if err != nil {
		return nil, nil, err
	}
	if err := writeDemoKey(dir); err != nil {
		return nil, nil, err
	}
	var files []string
	for node := range applyNodes {
		files = append(files, filepath.Join(dir, fmt.Sprintf("lb-%d.yaml", node+1)))
		if err := os.WriteFile(files[node], s.config(dir, node, one, two), 0o600); err != nil {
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

// config returns the configuration of a node.
func (s *applyScene) config(dir string, node int, servers ...string) []byte {
	own := s.addresses[3*node:]
	return fmt.Appendf(nil, applyConfig, own[0], own[1], servers[0], servers[1], node+1, own[2], s.addresses[2],
		filepath.Join(dir, demoKeyFile), filepath.Join(dir, fmt.Sprintf("lb-%d.json", node+1)))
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
	fmt.Fprintf(s.Out, "Three nodes serve the service shop. In new.yaml, both of its servers have a wrong port:\n  weir apply new.yaml\n\n")
	var loads []*demoLoad
	for node := range applyNodes {
		load := startLoad(ctx, fmt.Sprintf("lb-%d", node+1), 50, 250*time.Millisecond, webClient("http://"+s.addresses[3*node+1]+"/"))
		defer load.stop()
		loads = append(loads, load)
	}
	if err := backoff.Sleep(ctx, s.lead); err != nil {
		return nil, nil, err
	}
	_, refused = client.Apply(ctx, want)
	var answered *admin.APIError
	if !errors.As(refused, &answered) {
		return nil, nil, fmt.Errorf("the wrong configuration was not refused: %w", errors.Join(refused, ctx.Err()))
	}
	if err := backoff.Sleep(ctx, s.end); err != nil {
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

// awaitNodes waits until the first node knows that the others take configurations.
func awaitNodes(ctx context.Context, client *admin.Client, want admin.Apply) error {
	want.DryRun = true
	for {
		outlook, err := client.Apply(ctx, want)
		if err != nil {
			return err
		}
		ready := 0
		for _, n := range outlook.Nodes {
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
