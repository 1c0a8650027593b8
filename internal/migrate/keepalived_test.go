package migrate_test

import (
	"testing"

	"github.com/weirlb/weir/internal/migrate"
	"github.com/weirlb/weir/internal/migrate/keepalived"
)

const instance = "vrrp_instance a | { | interface eth0 ! comment | virtual_ipaddress { 192.0.2.10 } | "

func TestKeepalivedInstance(t *testing.T) {
	const second = "} | vrrp_instance b { state MASTER | priority 110 | virtual_ipaddress { 192.0.2.11 }"
	checkExamples(t, readKeepalived, instance+"%s | }", []example{
		{"nopreempt", "prefer: [lb1, lb2]}", ""},
		{"nopreempt | track_interface { eth1 weight -50 }", "prefer: [lb1, lb2]}", ""},
		{"priority 7 | track_interface { eth1 weight -50 }", "penalty: 50", "lost vrrp_instance"},
		{"advert_int 2", "nodeTimeout: 6.6s", ""},
		{"strict_mode", "", "lost strict_mode"},
		{"preempt_delay 300", "preemptDelay: 5m3.6s", "lost preempt_delay"},
		{"nopreempt | priority 255", "preempt: true", ""},
		{"notify_master /a | notify_master /b", "command: [/a]", ""},
		{"track_process { p } } | vrrp_track_process p { process app | terminate_delay 9", "fall: 10, rise: 1", ""},
		{"} | ~SEQ(N,1,2) include $N.conf | global_defs {", "", "lost ~SEQ(N,1,2)"},
		{"include track.conf", "track: [{interface: eth7}]", ""},
		{"$IF=eth3 | @lb1 interface $IF | @^lb1 interface eth4", "interface: eth3", ""},
		{"interface ${NONE:-eth5}", "interface: eth5", ""},
		{second, "192.0.2.11, prefer: [lb2, lb1]", ""},
		{second + " } | vrrp_sync_group g { group { a b }", "with: [192.0.2.11]", ""},
		{`notify_master "/bin/n 'a b'" root`, "when: [owner], command: [/bin/n, a b]", ""},
		{`notify_master "a; b"`, "", "lost notify_master"},
		{`notify_master "/bin/systemctl start app"`, "", "lost notify_master"},
		{`notify_master "/etc/init.d/app restart"`, "", "lost notify_master"},
		{`notify_master "/bin/systemctl start haproxy"`, "preemptDelay: 3.6s}", ""},
		{"priority <high>", "", ""},
		{"no_preempt | track_scripts { s }", "", ""},
		{"track_scripts { s } | nopreempt", "", "lost track_scripts"},
		{"virtual_routes { 10.0.0.0/8 via 192.0.2.1 }", "", "lost virtual_routes"},
		{"} | global_defs { garp_master_delay 1", "", ""},
		{"} | local_address_group g { 10.0.0.9", "", ""},
		{"track_file { f }", `command: ["false"]`, "closed track_file"},
	})
}

func TestKeepalivedWithoutNodes(t *testing.T) {
	read := func(t *migrate.Translation) error {
		return keepalived.Translate(t, "input", keepalived.Options{KeyFile: "cluster.key"})
	}
	checkExamples(t, read, instance+"%s | }", []example{
		{"", "", "lost vrrp_instance"},
		{"unicast_src_ip 192.0.2.2 | unicast_peer { 192.0.2.3 }", "", "lost vrrp_instance"},
	})
}

func TestKeepalivedScript(t *testing.T) {
	checkExamples(t, readKeepalived, instance+"track_script { s } } | vrrp_script s { script %s | }", []example{
		{`"killall -0 haproxy"`, "preemptDelay: 3.6s}", ""},
		{"/etc/check_haproxy.sh", "check_haproxy.sh", "lost script"},
		{`"pidof haproxy mysqld"`, "mysqld", "lost script"},
		{`"ps aux|grep haproxy|grep -v grep"`, "preemptDelay: 3.6s}", ""},
		{"/bin/check | fail 2 | interval x", "[/bin/check]", ""},
		{"/bin/check | interval $X", "[/bin/check]", "lost interval"},
		{"/etc/check.sh | weight -9", "penalty: 9", "lost vrrp_instance"},
		{"'killall -0 mysqld' | weight 20", "[pgrep, -x, mysqld], fall: 1, rise: 1, penalty: 20", ""},
		{"/bin/check | weight -9", "penalty: 9", ""},
		{"/bin/check | weight -10", "penalty: 10", "lost vrrp_instance"},
		{"/bin/check | weight -11", "penalty: 11", ""},
		{`"check 1 >/dev/null 2>&1" | interval 3`, `[check, "1"], interval: 3s, timeout: 3s`, ""},
		{`"</dev/tcp/127.0.0.1/80"`, "host: '127.0.0.1:80'", ""},
		{`"[[ -f /down ]] && exit 1 || exit 0"`, "[test, '!', -f, /down]", ""},
		{`"pkill -0 mysql"`, "[pgrep, mysql]", ""},
		{`"/bin/check" interval 5`, "[/bin/check]", ""},
		{"/root/check", "hides home directories", "lost script"},
		{`"exit 0"`, `command: ["false"]`, "closed script"},
		{`"check $(id)"`, `command: ["false"]`, "closed script"},
		{`"a|b" | weight -5`, "preemptDelay: 3.6s}", "lost script"},
	})
}

func TestKeepalivedReadsScripts(t *testing.T) {
	scripts := map[string]string{
		"/etc/a.sh": "#!/bin/sh\npidof haproxy && pidof mysqld\n",
		"/etc/b.sh": "# not HAProxy\npidof mysqld\n",
		"/etc/c.sh": "n=$(ps -C haproxy --no-header | wc -l)\nif [ $n -eq 0 ]; then\necho down >>/var/log/x\nkillall keepalived\nfi",
		"/etc/d.sh": "mysqladmin ping || systemctl stop keepalived\n",
		"/etc/e.sh": "case $3 in MASTER) true; systemctl start app;; esac\n",
		"/etc/f.sh": "echo $3 > /var/run/state\n",
	}
	read := func(t *migrate.Translation) error {
		readInput := t.Host.ReadFile
		t.Host.ReadFile = func(name string) ([]byte, error) {
			if script, ok := scripts[name]; ok {
				return []byte(script), nil
			}
			return readInput(name)
		}
		return readKeepalived(t)
	}
	checkExamples(t, read, instance+"track_script { s } } | vrrp_script s { script %s | }", []example{
		{"/etc/a.sh", "[/etc/a.sh]", "lost script"},
		{`"/bin/sh /etc/a.sh"`, "/etc/a.sh]", "lost script"},
		{"/etc/b.sh", "[/etc/b.sh]", ""},
		{"/etc/b.sh | weight -5", "penalty: 5", ""},
		{"/etc/c.sh", "preemptDelay: 3.6s}", ""},
		{"/etc/d.sh", "[/etc/d.sh]", "lost script"},
		{"/etc/d.sh | weight -5", "[/etc/d.sh]", "lost script"},
	})
	checkExamples(t, read, instance+"notify_master %s | }", []example{
		{"/etc/b.sh", "[/etc/b.sh]", ""},
		{"/etc/e.sh", "[/etc/e.sh]", "lost notify_master"},
		{"/etc/f.sh", "[/etc/f.sh]", "lost notify_master"},
	})
}

func TestKeepalivedVirtualServer(t *testing.T) {
	checkExamples(t, readKeepalived, "virtual_server 192.0.2.10 80 { real_server 10.0.0.1 81 { %s | }", []example{
		{"TCP_CHECK { } }", "forwarding: auto", ""},
		{"} lb_algo wlc", "strategy: leastconn", ""},
		{"TCP_CHECK { nb_get_retry 3 } } lb_kind DR | persistence_timeout 50", "fall: 4", "lost lb_kind"},
		{"SSL_GET { url { path /up | status_code 204 } } }", "path: /up scheme: https status: 204", ""},
		{"DNS_CHECK { name a.test } } protocol UDP | sorry_server 10.0.0.2 81", "priority: 1", "lost sorry_server"},
		{"} laddr_group_name g", "", "lost laddr_group_name"},
		{"HTTP_GET { url { status_code 200-399 } } }", "", ""},
		{"HTTP_GET { url { status_code 200 401 } } }", "", "lost status_code"},
		{"HTTP_GET { url { path / } } }", "status: 200 maxStatus: 299", ""},
		{"} quorum 1 | hysteresis 0", "", ""},
		{"} sh-port", "strategy: leastconn", ""},
		{"} lb_algo fo | persistence_timeout 50", "", "lost lb_algo"},
		{"} real_server 10.0.0.1 81 { }", "servers: ['10.0.0.1:81']", ""},
		{"MISC_CHECK { misc_path /bin/check } } delay_loop 20", "timeout: 20s", ""},
		{"TCP_CHECK { } } inhibit_on_failure off", "onUnhealthy: close", ""},
		{"HTTP_GET { url { status_code 200 | status_code 201 } } }", "status: 200 maxStatus: 201", ""},
		{"} quorum 2", "", "lost quorum"},
		{"} lb_kind DR | lb_algo rr | real_server 192.0.2.3 80 { }", "", "lost lb_kind, lost real_server"},
		{"} lb_kind DR | real_server 10.0.0.2 80 { }", "", "lost lb_kind, lost virtual_server"},
		{"} persistence_timeout 50 | real_server 10.0.0.2 81 { }", "tcp-80: {expire: 50s}", ""},
		{"} lb_kind DR | persistence_timeout 50 | real_server 10.0.0.2 81 { }", "maglev", "lost lb_kind, lost persistence_timeout"},
		{"HTTP_GET { url { digest 00 } } }", "", "lost digest"},
	})
}
