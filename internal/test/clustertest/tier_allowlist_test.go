//go:build system && !race

package clustertest

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"
)

const onlyAllowed = "only allowed clients reach a server"

func init() { dimensions["allow-list"] = drawAllowList }

// drawAllowList puts all services behind an allow list. A client outside the list keeps trying during all events.
func drawAllowList(c *tier, _ *rand.Rand) *feature {
	if c.forwarding == "auto" { // it would choose the relay
		return nil
	}
	bits := 25
	if c.ipv6 {
		bits = 119
	}
	allowed, outsider := netip.PrefixFrom(c.frontPrefix(0).Addr(), bits), c.frontPrefix(250)
	ctx, cancel := context.WithCancel(c.Context())
	denied := &deniedClient{clients: &clients{tier: c, ctx: ctx}, source: outsider.Addr()}
	return &feature{
		start: func() {
			addChecksums(c)
			// A deprecated address is not chosen for clients without a fixed source.
			c.on(c.site.client, "", "ip", "address", "add", outsider.String(), "dev", "eth0", "nodad", "preferred_lft", "0")
			c.Cleanup(denied.running.Wait)
		},
		configureNode: func(_ *node, cfg object) {
			for _, s := range c.services() {
				addMiddleware(cfg, s, "office", object{"ipAllowList": object{"sourceRange": allowed}})
			}
		},
		unsettled: func() (guarantee, problem string) {
			denied.start()
			return "", ""
		},
		check: func() {
			cancel()
			denied.running.Wait()
			if !denied.wasReset.Load() {
				c.Error("no node has refused the client outside the allow list")
			}
		},
	}
}

// addMiddleware defines a middleware and appends it to a service's router.
func addMiddleware(cfg object, s *service, name string, middleware object) {
	section(cfg, s.network, "middlewares")[name] = middleware
	router := section(cfg, s.network, "routers", s.name)
	names, _ := router["middlewares"].([]string)
	router["middlewares"] = append(names, name)
}

// deniedClient sends requests that no server may get.
type deniedClient struct {
	*clients
	source            netip.Addr
	started, wasReset atomic.Bool
}

func (d *deniedClient) start() {
	if d.started.Swap(true) {
		return
	}
	d.running.Go(func() {
		for d.pause(requestInterval) {
			for _, s := range []*service{d.app, d.echo} {
				if s != nil {
					d.running.Go(func() { d.try(s) })
				}
			}
		}
	})
}

func (d *deniedClient) try(s *service) {
	conn, err := d.dial(s, d.source, d.site.address)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(slow))
		open := &session{Conn: conn, r: bufio.NewReader(conn)}
		err = pingStandIn(s, open)
	}
	switch {
	case err == nil:
		d.violate(onlyAllowed, "%s got a response from %s", conn.LocalAddr(), s.name)
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, io.EOF):
		d.wasReset.Store(true)
	}
}

// pingStandIn returns nil if a stand-in responds.
func pingStandIn(s *service, open *session) error {
	if s.network == "tcp" {
		if err := s.protocol.login(open); err != nil {
			return err
		}
	}
	if _, err := io.WriteString(open, "PING\r\n"); err != nil {
		return err
	}
	_, err := open.r.ReadByte()
	return err
}
