package config

// Cluster makes this process a node of a cluster.
type Cluster struct {
	Name      string   `yaml:"name" need:"true" secret:"no" doc:"Name of the cluster; nodes with another cluster name are rejected. (restart)"`
	Node      string   `yaml:"node" secret:"no" doc:"Name of this node, unique in the cluster; default: the host name. (restart)"`
	Bind      string   `yaml:"bind" need:"true" secret:"no" doc:"ip:port for traffic between nodes, TCP and UDP. (restart)"`
	Advertise string   `yaml:"advertise" secret:"no" doc:"ip:port or ip at which the other nodes reach this one; default: bind. Required if bind is 0.0.0.0 or [::]. (restart)"`
	Join      []string `yaml:"join" secret:"no" doc:"Nodes to contact at start; one that answers is enough. ip:port, ip, host:port, host, or srv+NAME for an SRV record that lists them. Default port: 7946. (restart)"`
	KeyFile   string   `yaml:"keyFile" secret:"no" doc:"File with base64 keys of at least 16 bytes, one per line, up to 4; the first encrypts. Required unless all addresses are loopback. (restart)"`
	Profile   string   `yaml:"profile" enum:"lan|wan" doc:"How fast a failed node is detected. lan: within one or two seconds; wan: after about fifteen seconds, for links with high latency. (restart)"`
	StateFile string   `yaml:"stateFile" secret:"no" doc:"File that keeps the other nodes, operator orders and changed keys across restarts. Default: cluster-NAME-NODE.json in $STATE_DIRECTORY, else in /var/lib/weir for root, else in weir below $XDG_STATE_HOME or ~/.local/state. (restart)"`

	Addresses []ClusterAddress `yaml:"addresses" doc:"Virtual IP addresses: each is on one node at a time, and moves to another when that one fails or stops. All nodes need the same list."`
	Witness   []string         `yaml:"witness" secret:"no" doc:"Addresses in the network of the clients, such as the gateway. A node that gets no answer from them gives its virtual addresses to one that does, and has none if it hears no other node either."`
}

func (c *Cluster) setDefaults() { c.Profile = "lan" }
