package stick

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	entriesPerDatagram = 60
	datagramsPerCall   = 32 // for each table
	entriesPerResponse = 16 << 10

	pullInterval    = 5 * time.Second
	responseTimeout = time.Second // doubles after each missing response, up to maxTimeout
	maxTimeout      = 8 * time.Second
)

// Replicator keeps the tables of the nodes equal, in two ways. A node broadcasts its changes at once, in datagrams that
// may be lost. It also pulls from each other node, regularly, the entries that were used since its previous pull. The
// first pull copies the whole table. One goroutine may use a Replicator.
type Replicator struct {
	tables *Tables
	send   func(node string, message []byte)
	peers  map[string]*peer
	lastID uint32
}

// peer is the state of the pulls from one node. Only one request is in flight, because the node's queue is short.
type peer struct {
	pulled   map[*Table]time.Time // when the last complete pull began
	table    *Table               // of the current pull; nil = none
	began    time.Time
	request  message
	timeout  time.Duration
	deadline time.Time
}

// NewReplicator returns a replicator that sends its requests and responses with send. Messages may be lost.
func NewReplicator(t *Tables, send func(node string, message []byte)) *Replicator {
	return &Replicator{tables: t, send: send, peers: make(map[string]*peer), lastID: rand.Uint32()}
}

// Changes returns datagrams with the latest changes, for Tables.Import on the other nodes. Pulls carry the excess.
func (r *Replicator) Changes() (datagrams [][]byte) {
	for name, t := range r.tables.all() {
		for entries := range slices.Chunk(t.takeChanges(datagramsPerCall*entriesPerDatagram), entriesPerDatagram) {
			datagrams = append(datagrams, message{kind: kindChanges, table: name, entries: entries}.encode())
		}
	}
	return datagrams
}

// SetPeers sets the other live nodes. A node that returns is copied in full.
func (r *Replicator) SetPeers(nodes []string) {
	maps.DeleteFunc(r.peers, func(name string, _ *peer) bool { return !slices.Contains(nodes, name) })
	for _, name := range nodes {
		if r.peers[name] == nil {
			r.peers[name] = &peer{pulled: make(map[*Table]time.Time), timeout: responseTimeout}
		}
	}
}

// Complete reports whether every table has been copied from every peer.
func (r *Replicator) Complete() bool {
	for _, p := range r.peers {
		for _, t := range r.tables.all() {
			if p.pulled[t].IsZero() {
				return false
			}
		}
	}
	return true
}

// Pull begins the pulls that are due, and repeats unanswered requests.
func (r *Replicator) Pull(now time.Time) {
	for node, p := range r.peers {
		switch {
		case p.table == nil:
			r.begin(node, p, now)
		case now.After(p.deadline):
			p.timeout = min(2*p.timeout, maxTimeout)
			r.request(node, p, now)
		}
	}
}

func (r *Replicator) begin(node string, p *peer, now time.Time) {
	for name, t := range r.tables.all() {
		if now.Sub(p.pulled[t]) < pullInterval {
			continue
		}
		current := slices.Collect(maps.Values(r.tables.all()))
		maps.DeleteFunc(p.pulled, func(t *Table, _ time.Time) bool { return !slices.Contains(current, t) })
		p.table, p.began, p.request = t, now, message{kind: kindRequest, table: name}
		r.request(node, p, now)
		return
	}
}

func (r *Replicator) request(node string, p *peer, now time.Time) {
	r.lastID++
	p.deadline = now.Add(p.timeout)
	p.request.id, p.request.maxAge = r.lastID, ageLimit(p.deadline.Sub(p.pulled[p.table]))
	r.send(node, p.request.encode())
}

// Receive handles a request or a response from a node.
func (r *Replicator) Receive(node string, b []byte, now time.Time) error {
	m, err := decode(b)
	if err != nil {
		return err
	}
	t := r.tables.Get(m.table)
	if m.kind == kindRequest {
		response := message{kind: kindResponse, id: m.id, table: m.table}
		if t != nil {
			response.entries, response.position = t.recent(m.maxAge, m.position, entriesPerResponse)
		}
		r.send(node, response.encode())
		return nil
	}
	for i := 0; t != nil && i < len(m.entries); i++ {
		t.merge(m.entries[i])
	}
	p := r.peers[node]
	if p == nil || p.table == nil || m.id != p.request.id {
		return nil
	}
	p.timeout = responseTimeout
	if m.position > p.request.position {
		p.request.position = m.position
		r.request(node, p, now)
		return nil
	}
	p.pulled[p.table], p.table = p.began, nil
	r.begin(node, p, now)
	return nil
}
