package main

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// addressKeeper is a contestant: programs that keep a virtual IP on a live node, and relay its clients to the primary.
type addressKeeper struct {
	name, title string
	programs    []keeperProgram // the first one serves clients
	timers      rivalTimers
}

// keeperProgram runs on each node, as bin/NAME. Its command and files are templates for nodeSettings.
type keeperProgram struct {
	name, command string
	files         map[string]string
}

// rivalTimers are lines of the rivals' configurations.
type rivalTimers struct{ Advert, Connect, Check, Server string }

// nodeSettings fills the templates of one node.
type nodeSettings struct {
	rivalTimers
	Command, Dir   string
	Priority       int
	Startup, Query string // messages to PostgreSQL, in hexadecimal
}

// usualRival is the contestant that weir must not lose more sessions than.
const usualRival = "usual"

// fastRival is the contestant with weir's heartbeat interval.
const fastRival = "fast"

var addressKeepers = []addressKeeper{
	{name: weirName, title: "weir", programs: []keeperProgram{
		{"weir", "{{.Command}}", map[string]string{"cluster.key": "YmVuY2gta2V5LW9mLTMyLWJ5dGVzLWV4YWN0bHktLi4=\n"}},
	}},
	{name: usualRival, title: "rivals with their usual timers", programs: rivalPrograms, timers: rivalTimers{
		Advert: "1", Connect: "4s", Check: "5s", Server: "inter 3s fall 3 rise 2",
	}},
	{name: fastRival, title: "rivals with weir's timers", programs: rivalPrograms, timers: rivalTimers{
		Advert: "0.15", Connect: "1s", Check: "1s", Server: "inter 2s fastinter 500ms fall 3 rise 2",
	}},
}

var rivalPrograms = []keeperProgram{
	{"haproxy", "bin/haproxy -db -f haproxy.cfg", map[string]string{"haproxy.cfg": haproxyKeeper}},
	{"keepalived", "bin/keepalived -n -l -P -f {{.Dir}}/keepalived.conf -p {{.Dir}}/keepalived.pid -r {{.Dir}}/vrrp.pid",
		map[string]string{"keepalived.conf": keepalivedKeeper, "check": keepalivedCheck}},
}

// haproxyKeeper queries each server's role in a tcp-check. Its port 9901 responds like weir's.
const haproxyKeeper = `global
  maxconn 500
defaults
  timeout connect {{.Connect}}
  timeout check {{.Check}}
  timeout client 30m
  timeout server 30m
frontend ready
  mode http
  bind 127.0.0.1:9901
  monitor-uri /readyz
  monitor fail unless { nbsrv(primary) eq 1 } # both servers count as up until their first check
listen primary
  bind :5432
  option tcp-check
  tcp-check connect
  tcp-check send-binary {{.Startup}}
  tcp-check expect binary 5a0000000549 # ReadyForQuery
  tcp-check send-binary {{.Query}}
  tcp-check expect binary 440000000b00010000000166 # a row with the value false
  tcp-check send-binary 5800000004 # Terminate
  default-server check {{.Server}} on-marked-down shutdown-sessions
  server db1 db1:5432
  server db2 db2:5432
`

// keepalivedKeeper checks every second that HAProxy responds.
const keepalivedKeeper = `global_defs {
  script_user root
  vrrp_version 3
}
vrrp_script haproxy {
  script "/bin/bash {{.Dir}}/check"
  interval 1
  timeout 1
  fall 1
  rise 1
}
vrrp_instance front {
  state BACKUP
  interface eth0
  virtual_router_id 51
  priority {{.Priority}}
  advert_int {{.Advert}}
  virtual_ipaddress {
    ` + sceneVirtual + `/32 dev eth0
  }
  track_script {
    haproxy
  }
}
`

const keepalivedCheck = `exec 3<>/dev/tcp/127.0.0.1/9901 && printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3 && read -r -t 0.8 <&3
`

func (t trial) keeper() addressKeeper {
	return addressKeepers[slices.IndexFunc(addressKeepers, func(k addressKeeper) bool { return k.name == t.Keeper })]
}

// startNode installs and starts the contestant's programs.
func (s *addressScene) startNode(n *sceneHost) error {
	settings := nodeSettings{
		rivalTimers: s.keeper().timers, Command: s.Command, Dir: n.Dir, Priority: 150 - 50*slices.Index(s.nodes, n),
		Startup: hex.EncodeToString(startupMessage()), Query: hex.EncodeToString(queryMessage("select pg_is_in_recovery()")),
	}
	for _, p := range s.keeper().programs {
		if err := p.install(s.Programs[p.name], settings); err != nil {
			return err
		}
		command, err := fillTemplate(p.command, settings)
		if err != nil {
			return err
		}
		if err := n.start(p.name, urgently+command); err != nil {
			return err
		}
	}
	return nil
}

func (p keeperProgram) install(path string, settings nodeSettings) error {
	bin := filepath.Join(settings.Dir, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return err
	}
	if err := os.Symlink(path, filepath.Join(bin, p.name)); err != nil && !os.IsExist(err) {
		return err
	}
	for name, template := range p.files {
		text, err := fillTemplate(template, settings)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(settings.Dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// awaitReady waits until a node's balancer reports that it is ready.
func (s *addressScene) awaitReady(n *sceneHost) error {
	return eventually(n.Name+" is not ready", func() error {
		conn, err := n.dial("127.0.0.1:9901", time.Second)
		if err != nil {
			return err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Second)) // fails only for a closed connection
		if _, err := io.WriteString(conn, "GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n"); err != nil {
			return err
		}
		status, err := bufio.NewReader(conn).ReadString('\n')
		if err == nil && !strings.Contains(status, " 200 ") {
			err = fmt.Errorf("response %q", status)
		}
		return err
	})
}
