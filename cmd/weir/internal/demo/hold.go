package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

// holdConfig has an HTTP service and a TCP service with one server each.
const holdConfig = `admin: { address: "%s" }

entryPoints:
  web: { address: "%s" }
  db:  { address: "%s" }

http:
  routers:
    web: { entryPoints: [web], rule: "PathPrefix(` + "`/`" + `)", service: web }
  services:
    web:
      loadBalancer:
        servers: [ { url: "http://%s" } ]
        healthCheck: { path: /health, interval: 1s }
        holdFor: 10s

tcp:
  routers:
    db: { entryPoints: [db], rule: "HostSNI(` + "`*`" + `)", service: db }
  services:
    db: { loadBalancer: { servers: [ { address: "%s" } ] } }
`

// holdScene restarts the only server of two services under load. One service holds its clients automatically, and the
// other is held by an admin command.
type holdScene struct {
	Options
	admin, web, db              string // weir's addresses
	webServerAddr, dbServerAddr string // the servers' addresses
	webServer, dbServer         *backends
	before, down, after         time.Duration // how long the load runs before, during and after each restart
}

func runHoldScene(ctx context.Context, o Options) error {
	s := &holdScene{Options: o, before: 2 * time.Second, down: 1500 * time.Millisecond, after: 2 * time.Second}
	_, _, err := s.run(ctx)
	return err
}

// run returns the results of the clients of both services.
func (s *holdScene) run(ctx context.Context) (web, db loadResult, err error) {
	dir, err := os.MkdirTemp("", "weir-demo-")
	if err != nil {
		return web, db, err
	}
	defer os.RemoveAll(dir)
	free, err := freeAddresses(5)
	if err != nil {
		return web, db, err
	}
	s.admin, s.web, s.db, s.webServerAddr, s.dbServerAddr = free[0], free[1], free[2], free[3], free[4]
	file := filepath.Join(dir, "weir.yaml")
	text := fmt.Appendf(nil, holdConfig, s.admin, s.web, s.db, s.webServerAddr, s.dbServerAddr)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return web, db, err
	}
	if err := s.startWeb(); err != nil {
		return web, db, err
	}
	defer func() { s.webServer.close() }()
	if err := s.startDB(); err != nil {
		return web, db, err
	}
	defer func() { s.dbServer.close() }()
	err = runNodes(ctx, []string{file}, s.Options, func(ctx context.Context) error {
		if web, err = s.restartWeb(ctx); err != nil {
			return err
		}
		db, err = s.restartDB(ctx)
		return err
	})
	return web, db, err
}

func (s *holdScene) startWeb() error {
	s.webServer = newBackends()
	s.webServer.addr = s.webServerAddr
	_, err := s.webServer.http("web")
	return err
}

func (s *holdScene) startDB() error {
	s.dbServer = newBackends()
	s.dbServer.addr = s.dbServerAddr
	_, err := s.dbServer.echo("db")
	return err
}

// restartWeb kills the web server and starts it again.
func (s *holdScene) restartWeb(ctx context.Context) (loadResult, error) {
	fmt.Fprintf(s.Out, "The only server of the service web has holdFor: 10s. It is killed, "+
		"and started again after %v.\n\n", s.down)
	return s.underLoad(ctx, "web", webClient("http://"+s.web+"/"), func() error {
		s.webServer.close()
		if err := backoff.Sleep(ctx, s.down); err != nil {
			return err
		}
		return s.startWeb()
	})
}

// restartDB holds the service, restarts its server once it is idle, and releases the clients.
func (s *holdScene) restartDB(ctx context.Context) (loadResult, error) {
	client, err := admin.NewClient(s.admin)
	if err != nil {
		return loadResult{}, err
	}
	fmt.Fprintf(s.Out, "\nThe only server of the TCP service db is restarted between these commands:\n"+
		"  weir hold db\n  weir release db\n\n")
	return s.underLoad(ctx, "db", lineClient(s.db), func() error {
		_, err := client.Hold(ctx, admin.Hold{Service: "db", For: time.Hour})
		if err == nil {
			err = awaitIdle(ctx, client)
		}
		if err != nil {
			return err
		}
		s.dbServer.close()
		if err := backoff.Sleep(ctx, s.down); err != nil {
			return err
		}
		if err := s.startDB(); err != nil {
			return err
		}
		_, err = client.Hold(ctx, admin.Hold{Service: "db"})
		return err
	})
}

// underLoad calls restart while clients are running, and prints their results.
func (s *holdScene) underLoad(ctx context.Context, name string, client loadClient,
	restart func() error) (loadResult, error) {
	load := startLoad(ctx, name, 100, 100*time.Millisecond, client)
	defer load.stop()
	err := backoff.Sleep(ctx, s.before)
	if err == nil {
		err = restart()
	}
	if err == nil {
		err = backoff.Sleep(ctx, s.after)
	}
	if err != nil {
		return loadResult{}, err
	}
	r := load.stop()
	r.print(s.Out)
	return r, nil
}

// awaitIdle waits until the held service has no connections. The scene has one node and one hold.
func awaitIdle(ctx context.Context, client *admin.Client) error {
	for {
		holds, err := client.Holds(ctx)
		switch {
		case err != nil:
			return err
		case len(holds) == 0:
			return errors.New("the hold ended before the service was idle")
		case !slices.ContainsFunc(holds[0].Nodes, func(n admin.HeldNode) bool { return n.Open > 0 }):
			return nil
		}
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
