package keepalived

import "github.com/weirlb/weir/internal/migrate"

// In each table, the first entry lists the translated keywords. Further entries without a severity are needless.

var (
	mail = migrate.Keywords{
		Severity: migrate.Note, Message: "weir sends no mail: alert on its metrics", Names: "notification_email smtp_alert*",
	}
	strict = migrate.Keywords{
		Severity: migrate.Lost, Message: "weir does not block traffic to the virtual IPs", Names: "vrrp_strict strict_mode",
	}
	scriptUser = migrate.Keywords{
		Severity: migrate.Note, Message: "commands run as weir's user", Names: "user script_user",
	}
)

var topKeywords = []migrate.Keywords{
	{Names: `global_defs vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process virtual_server
		virtual_server_group`},
	{Names: "linkbeat_* garp_group local_address_group use_pid_dir child_wait_time instance"},
	{Severity: migrate.Note, Message: "has no effect outside global_defs", Names: "enable_script_security script_user router_id"},
}

var globalKeywords = []migrate.Keywords{
	{Names: "default_interface"},
	strict,
	mail,
	scriptUser,
	{Severity: migrate.Lost, Message: "has no translation", Names: "vrrp_notify_fifo* lvs_notify_fifo* lvs_timeouts"},
	{Severity: migrate.Note, Message: "use weir's metrics and admin API", Names: "enable_snmp* enable_traps enable_dbus"},
	{Names: `router_id lvs_* vrrp_* checker_* bfd_* smtp_* snmp_* notification_email_from no_email_faults
		enable_script_security script_security max_auto_priority min_auto_priority_delay nftables* process_name*
		dynamic_interfaces umask log_unknown_vrids disable_local_igmp include_check garp_*`},
}

const notifyNames = " notify notify_master notify_backup notify_fault notify_stop"

var instanceKeywords = []migrate.Keywords{
	{Names: `state interface priority nopreempt preempt virtual_ipaddress virtual_ipaddress_excluded unicast_peer
		advert_int preempt_delay unicast_src_ip mcast_src_ip track_script track_interface track_process` + notifyNames},
	mail,
	strict,
	{Names: `virtual_router_id authentication garp_* gna_* version native_ipv6 debug accept
		lvs_sync_daemon_inte* skip_check_adv_addr unicast_fault_no_peer unicast_ttl check_unicast_src promote_secondaries
		lower_prio_no_advert higher_prio_send_advert mcast_dst_ip vmac_xmit_base kernel_rx_buf_size`},
	{Severity: migrate.Lost, Message: "weir always tracks the address's interface", Names: "dont_track_primary"},
	{Severity: migrate.Lost, Message: "weir announces each node's own MAC address", Names: "use_vmac use_ipvlan"},
	{Severity: migrate.Closed, Message: "has no translation", Names: "no_accept track_*"},
}

var groupKeywords = []migrate.Keywords{
	{Names: "group track_script track_interface track_process" + notifyNames},
	mail,
	{Names: "global_tracking sync_group_tracking_weight"},
	{Severity: migrate.Closed, Message: "has no translation", Names: "track_*"},
}

var scriptKeywords = []migrate.Keywords{
	{Names: "script interval timeout weight rise fall process quorum full_command delay fork_delay terminate_delay"},
	scriptUser,
	{Names: "init_fail"},
}

const checkTiming = " delay_loop connect_timeout retry nb_get_retry delay_before_retry virtualhost"

var virtualServerKeywords = []migrate.Keywords{
	{Names: "lb_algo lvs_sched lb_kind lvs_method protocol persistence_timeout real_server sorry_server" + checkTiming},
	{Names: "inhibit_on_failure sh-port mh-port quorum hysteresis"},
	mail,
	{Names: "nat_mask alpha omega ha_suspend warmup ip_family sh-fallback mh-fallback sorry_server_inhibit"},
}

var checkKinds = []string{
	"TCP_CHECK", "HTTP_GET", "SSL_GET", "SMTP_CHECK", "DNS_CHECK", "MISC_CHECK", "PING_CHECK",
}

var realServerKeywords = []migrate.Keywords{
	{Names: `weight uthreshold inhibit_on_failure TCP_CHECK HTTP_GET SSL_GET SMTP_CHECK DNS_CHECK MISC_CHECK
		PING_CHECK` + checkTiming},
	mail,
	{Names: "alpha warmup"},
}

var checkKeywords = []migrate.Keywords{
	{Names: "connect_port connect_ip url path status_code helo_name name type misc_path misc_timeout" + checkTiming},
	{Names: "enable_sni http_protocol"}, // also translated
	scriptUser,
	{Names: "alpha warmup log_all_failures fast_recovery"},
	{Severity: migrate.Lost, Message: "checks use the address of the route to the server", Names: "bindto bind_*"},
	{Severity: migrate.Lost, Message: "weir checks only the status; see healthCheck.expect", Names: "digest regex*"},
}
