// Package clustertag lists the tags with which everything that nodes exchange begins.
//
// The first bytes of the tags in each group must differ. Released tags never change, and a node ignores unknown tags.
package clustertag

// The keys of replicated records. See cluster.Kind for those without a comment.
const (
	CertificatesRecord = 'a'
	StandbyRecord      = 'b'
	ConfigRecord       = 'c'
	DataRecord         = 'd'
	DefaultsRecord     = 'D' // server/internal/node
	RingRecord         = 'e' // server/internal/announce
	FileRecord         = 'f'
	HealthRecord       = 'h'
	HoldRecord         = 'H'
	InventoryRecord    = 'i'
	KeyRingRecord      = 'k'
	LeaveRecord        = 'l'
	NodeHealthRecord   = 'N' // server/internal/announce
	OrderRecord        = 'o'
	PrimaryRecord      = 'p'
	TrafficRecord      = 'r'
	TicketsRecord      = 's'
	TableRecord        = 't'
	HashInputsRecord   = 'T' // server/internal/kernel
	OfferRecord        = 'u' // server/internal/announce
	RevisionRecord     = 'v' // server/internal/history
	ForgottenRecord    = 'x' // cluster/roster.go
)

// The messages of Node.Broadcast and Node.Send. Node.Signal carries UDPFlows too, and the election of virtual IPs, which
// has no tags.
const (
	Limits       = '\x01'            // internal/limit
	Rollout      = "\x1f\x8b"        // server/internal/rollout; the header of gzip
	Certificates = 'a'               // server/internal/certs
	Connections  = "connections/1"   // server/internal/account
	Sweep        = 'e'               // internal/network/sweep
	Pins         = 'f'               // internal/network/nat
	HostAddrs    = "host-addrs/1"    // server/internal/kernel
	Inventory    = 'i'               // internal/provider/inventory
	LocalServers = "local-servers/1" // server/internal/kernel
	Mirror       = "mirror/1"        // internal/network/mirror
	Events       = "timeline/1"      // server/internal/timeline
	Receipts     = "Receipts/1"      // internal/network/mirror
	Refusal      = "refusal/1"       // internal/network/mirror
	Sticks       = 's'               // internal/stick
	UDPFlows     = "udp-flows/1"     // server/internal/announce
)
