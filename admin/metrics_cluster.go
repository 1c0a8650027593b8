package admin

import "github.com/weirlb/weir/admin/internal/promtext"

// clusterFamilies returns the metrics of the cluster. The label member is the name of a node that has proved to be a
// member; other label values come from fixed sets.
func clusterFamilies() []family {
	const prefix = "weir_cluster_"
	clusters := func(s *snapshot) []labelled[Cluster] {
		if s.Cluster == nil {
			return nil
		}
		return []labelled[Cluster]{{v: s.Cluster}}
	}
	one := func(name, help string, kind promtext.Kind, write func(*metricWriter, *Cluster)) family {
		return family{prefix + name, help, kind, func(w *metricWriter, s *snapshot) {
			if s.Cluster != nil {
				write(w, s.Cluster)
			}
		}}
	}
	byMember := func(name, help string, seconds func(*Member) float64) family {
		return one(name, help, gauge, func(w *metricWriter, c *Cluster) {
			for i := range c.Members {
				if m := &c.Members[i]; !m.Self && m.State == memberAlive && seconds(m) > 0 {
					w.SampleWith(nil, "member", m.Name, seconds(m))
				}
			}
		})
	}
	return append(metricsOf(clusters, nil, clusterMetrics()),
		one("members", "Current and former members, including this node, by state.", gauge, func(w *metricWriter, c *Cluster) {
			states := c.Status().Members
			for _, state := range memberStates {
				w.SampleWith(nil, "state", state, float64(states[state]))
			}
		}),
		one("sent_messages_total", "Messages sent, by transport.", counter, func(w *metricWriter, c *Cluster) {
			w.SampleWith(nil, "way", "gossip", float64(c.Sent.Gossiped))
			w.SampleWith(nil, "way", "packet", float64(c.Sent.Direct))
			w.SampleWith(nil, "way", "stream", float64(c.Sent.Streamed))
		}),
		one("sent_bytes_total", "Bytes sent to other nodes, including those of memberlist.", counter, func(w *metricWriter, c *Cluster) {
			w.SampleWith(nil, "way", "packet", float64(c.Sent.PacketBytes))
			w.SampleWith(nil, "way", "stream", float64(c.Sent.StreamBytes))
		}),
		one("received_bytes_total", "Bytes received from other nodes, including those of memberlist.", counter, func(w *metricWriter, c *Cluster) {
			w.SampleWith(nil, "way", "packet", float64(c.Received.PacketBytes))
			w.SampleWith(nil, "way", "stream", float64(c.Received.StreamBytes))
		}),
		reasonsOf(prefix+"dropped_total", "Messages, packets and connections lost because of full queues or missing connections, by reason; the content is sent again.",
			clusters, func(c *Cluster) map[string]uint64 { return c.Dropped }),
		reasonsOf(prefix+"refused_total", "Packets, messages and nodes rejected, by reason.", clusters, func(c *Cluster) map[string]uint64 { return c.Refused }),
		one("virtual_address", "Whether this node has the virtual IP.", gauge, func(w *metricWriter, c *Cluster) {
			for _, a := range c.VirtualAddresses {
				w.SampleWith(nil, "address", a.Address, boolValue(a.Node == c.Node))
			}
		}),
		byMember("propagation_delay_seconds", "Smoothed time until the member has the updates of this node.", func(m *Member) float64 { return m.DelaySeconds }),
		byMember("round_trip_seconds", "Smoothed round-trip time to the member.", func(m *Member) float64 { return m.RTTSeconds }),
	)
}

func clusterMetrics() []metricInfo[Cluster] {
	members := func(is func(*Member) bool) func(*Cluster) float64 {
		return func(c *Cluster) float64 {
			n := 0
			for i := range c.Members {
				n += int(boolValue(is(&c.Members[i])))
			}
			return float64(n)
		}
	}
	return []metricInfo[Cluster]{
		{"weir_cluster_settled", "Whether reports of the other nodes have arrived since the start, or the wait for them has timed out.", gauge, func(c *Cluster) float64 { return boolValue(c.Settled) }},
		{"weir_cluster_awareness_score", "Memberlist health score of this node; 0 is healthy.", gauge, func(c *Cluster) float64 { return float64(c.Awareness) }},
		{"weir_cluster_state_unwritable_members", "Live members that cannot write their state file, so that overrides and keys are lost in a restart.", gauge, members(func(m *Member) bool { return m.State == memberAlive && m.StateUnwritable })},
		{"weir_cluster_state_unusable_members", "Live members whose state file was unusable at their start; it is kept for inspection.", gauge, members(func(m *Member) bool { return m.State == memberAlive && m.StateUnusable })},
		{"weir_cluster_config_drift", "Live members whose configuration differs from that of this node.", gauge, members((*Member).differs)},
		{"weir_cluster_table_drift", "Services for which members have different hash tables.", gauge, func(c *Cluster) float64 { return float64(len(c.Status().TableDrift)) }},
		{"weir_cluster_contested_names", "Names claimed by two nodes.", gauge, func(c *Cluster) float64 { return float64(len(c.Status().Contested)) }},
		{"weir_cluster_virtual_addresses_taken_total", "How often this node has taken a virtual IP.", counter, func(c *Cluster) float64 { return float64(c.VirtualAddressesTaken) }},
		{"weir_cluster_cells", "Replicated records of all members, including tombstones.", gauge, func(c *Cluster) float64 { return float64(c.Cells) }},
		{"weir_cluster_orders", "Overrides, including cancelled ones.", gauge, func(c *Cluster) float64 { return float64(c.Orders) }},
		{"weir_cluster_gossip_queue_length", "Packets waiting to be gossiped.", gauge, func(c *Cluster) float64 { return float64(c.GossipQueue) }},
		{"weir_cluster_gossip_queue_age_seconds", "Waiting time of the oldest packet in the gossip queue.", gauge, func(c *Cluster) float64 { return c.GossipAgeSeconds }},
		{"weir_cluster_inbox_wait_seconds", "Recent maximum waiting time of a received message.", gauge, func(c *Cluster) float64 { return c.InboxWaitSeconds }},
		{"weir_cluster_sent_packets_total", "Packets sent, including those of memberlist.", counter, func(c *Cluster) float64 { return float64(c.Sent.Packets) }},
		{"weir_cluster_sent_streams_total", "Connections opened to other nodes.", counter, func(c *Cluster) float64 { return float64(c.Sent.Streams) }},
		{"weir_cluster_received_messages_total", "Messages received.", counter, func(c *Cluster) float64 { return float64(c.Received.Messages) }},
		{"weir_cluster_received_cells_total", "Records received, including known ones.", counter, func(c *Cluster) float64 { return float64(c.Received.Cells) }},
		{"weir_cluster_received_beacons_total", "Heartbeats received from members.", counter, func(c *Cluster) float64 { return float64(c.Received.Beacons) }},
		{"weir_cluster_received_pulls_total", "Requests received for missing records.", counter, func(c *Cluster) float64 { return float64(c.Received.Pulls) }},
		{"weir_cluster_received_packets_total", "Packets received, including those of memberlist.", counter, func(c *Cluster) float64 { return float64(c.Received.Packets) }},
		{"weir_cluster_received_streams_total", "Connections opened by other nodes.", counter, func(c *Cluster) float64 { return float64(c.Received.Streams) }},
		{"weir_cluster_state_saves_total", "Writes of the state file.", counter, func(c *Cluster) float64 { return float64(c.Saves) }},
		{"weir_cluster_state_save_failures_total", "Failed writes of the state file; they are retried.", counter, func(c *Cluster) float64 { return float64(c.SavesFailed) }},
	}
}
