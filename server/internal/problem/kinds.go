package problem

// The severities.
const (
	Critical = "critical" // clients fail, or data is at risk
	Warning  = "warning"
	Notice   = "notice" // no action is needed
)

// Kind is a kind of problem, with its usual severity and the next step.
type Kind struct{ Code, Severity, State, Hint string }

// The kinds. Their codes are stable, and docs/reference/problems.md explains each.
var (
	NotReady        = Kind{"not-ready", Critical, "down", "see the log for what weir is waiting for"}
	ReloadFailed    = Kind{"reload-failed", Warning, "failed", `correct the cause (see "weir check"), then reload`}
	RestartNeeded   = Kind{"restart-needed", Warning, "pending", `restart weir, or run "weir upgrade"`}
	InvalidObject   = Kind{"invalid-object", Warning, "failed", "correct the file, label or resource"}
	Overloaded      = Kind{"overloaded", Warning, "warning", "raise the memory limit, or add nodes"}
	NearLimit       = Kind{"near-limit", Warning, "warning", `raise the limit; see "weir check --host"`}
	LimitReached    = Kind{"limit-reached", Warning, "failing", `see "weir errors"`}
	ServiceDown     = Kind{"service-down", Critical, "down", `see "weir servers" for the state of each server`}
	ServicePanic    = Kind{"service-panic", Critical, "panic", "restore the servers, or correct the health check"}
	ServiceQueueing = Kind{"service-queueing", Warning, "queueing", "add servers, or raise their maxConnections"}
	ServiceFailing  = Kind{"service-failing", Warning, "failing", `see "weir errors"`}
	DatagramsLost   = Kind{"datagrams-lost", Warning, "failing", `see "weir errors"`}
	RecursionDenied = Kind{"recursion-denied", Warning, "warning", "list your clients in --allow, allow or an ipAllowList"}
	NoPrimary       = Kind{"no-primary", Critical, "down", `see "weir servers" for the state of each server`}
	PrimaryConflict = Kind{"primary-conflict", Critical, "conflict", "check which server has the latest data"}
	OtherData       = Kind{"other-data", Critical, "conflict", "remove the server from the service, or restore it if it has lost its data"}
	NoActiveServer  = Kind{"no-active-server", Critical, "down", `check this node's network, or run "weir primary"`}
	ServerDown      = Kind{"server-down", Warning, "down", "check the server and the network path to it"}
	ServerFailing   = Kind{"server-failing", Warning, "failing", `see "weir errors" and the server's log`}
	LoginRejected   = Kind{"check-login-rejected", Warning, "warning", "correct the account or the check's password"}
	CheckIncomplete = Kind{"check-incomplete", Warning, "warning", "check the health check's account and settings"}
	SentinelDown    = Kind{"sentinel-down", Warning, "down", "check the Sentinel, its password and the master's name"}
	DiscoveryFailed = Kind{"discovery-failed", Warning, "failed", `check the source; see "weir discovery"`}
	DiscoveryEmpty  = Kind{
		"discovery-empty", Warning, "empty", `check the name and its records; see "weir discovery"`,
	}
	TargetUnresolved    = Kind{"srv-target-unresolved", Warning, "warning", "correct the SRV record, or add an address"}
	ReplicationBroken   = Kind{"replication-broken", Warning, "failed", "see its log, and check which server it should follow"}
	CertificateFailed   = Kind{"certificate-failed", Warning, "failed", "fix the cause; weir retries automatically"}
	CertificateExpiring = Kind{"certificate-expiring", Warning, "expiring", "replace or renew the certificate"}
	CertificateExpired  = Kind{"certificate-expired", Critical, "expired", "replace or renew the certificate"}
	NodeFailed          = Kind{
		"node-failed", Warning, "failed", `check the node and its cluster port; if it is retired, run "weir cluster forget"`,
	}
	NodeNoUDP        = Kind{"node-no-udp", Warning, "failed", "allow UDP on the cluster port, in both directions"}
	NoStandby        = Kind{"no-standby", Warning, "warning", "start or repair another node before you stop the owner"}
	StandbyInUse     = Kind{"standby-in-use", Warning, "warning", "reconnect these clients before you stop this node"}
	NotMirrored      = Kind{"not-mirrored", Warning, "warning", "allow TCP on the cluster port, and check keepConnections there"}
	Unprotected      = Kind{"unprotected", Warning, "warning", "remove the cause, and reconnect the clients"}
	NodeNotJoined    = Kind{"node-not-joined", Warning, "failed", "check the node, its cluster port, name and key"}
	NodeNameConflict = Kind{"node-name-conflict", Warning, "warning", "give each node its own cluster.node"}
	NodeStateUnsaved = Kind{"node-state-unsaved", Warning, "warning", "check its disk and the file's permissions"}
	PrimariesUnsaved = Kind{"primaries-unsaved", Warning, "warning", "free disk space, or set a writable STATE_DIRECTORY"}
	NodesDiffer      = Kind{"nodes-differ", Warning, "warning", "compare their configurations and servers"}
	VIPUnowned       = Kind{
		"vip-no-owner", Critical, "down", `run "weir status" and "weir check --host" on each node`,
	}
	VIPDuplicate       = Kind{"vip-duplicate", Critical, "conflict", "remove the address from the other host"}
	VIPIneligible      = Kind{"vip-ineligible", Warning, "warning", "check the interface and the track conditions"}
	VIPRejected        = Kind{"vip-rejected", Critical, "failed", "allow or unblock the virtual IP on the server and in its firewall"}
	WitnessDown        = Kind{"witness-down", Warning, "down", "check the host, or correct cluster.witness"}
	BGPDown            = Kind{"bgp-down", Warning, "down", "check the router and the settings of the peer"}
	BGPAddressMissing  = Kind{"bgp-address-missing", Warning, "failed", "fix the cause; weir retries"}
	BGPNoForwarding    = Kind{"bgp-no-forwarding", Warning, "warning", "fix the cause, or disable bgp.keepConnections"}
	KernelFallback     = Kind{"kernel-fallback", Warning, "warning", `run "weir check --host"`}
	FirewallBypassed   = Kind{"firewall-bypassed", Warning, "warning", "add an ipAllowList, or set forwarding: auto"}
	SocketFailed       = Kind{"socket-failed", Warning, "failed", "check the path and its permissions; weir retries"}
	AddressUnusable    = Kind{"service-address-unusable", Warning, "failed", "fix the cause; weir retries"}
	AudienceMissing    = Kind{"audience-missing", Warning, "warning", "set the audience of your application in the middleware"}
	ServiceHeld        = Kind{"service-held", Notice, "held", ""}
	ServerDraining     = Kind{"server-draining", Notice, "draining", ""}
	ClientsLimited     = Kind{"clients-limited", Notice, "limited", ""}
	CertificatePending = Kind{"certificate-pending", Notice, "pending", ""}
)
