package certs

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

// A message between nodes consists of messageTag, kindRequest or kindResponse, an 8-byte request ID, and the body.
const (
	messageTag   = clustertag.Certificates
	kindRequest  = 'q'
	kindResponse = 'r'
	headerSize   = 2 + 8
)

// A node's cluster record consists of statusFormat, the role, and the 8-byte checksum of its acme.NodeStatus.
const (
	statusFormat = 1
	statusSize   = 2 + 8
)

const (
	retryInterval = time.Second // messages between nodes may be lost
	keysTTL       = time.Second // how long the storage keys are cached
)

// peers implements acme.Peers on top of the cluster node.
type peers struct {
	node      *node.Node
	lastID    atomic.Uint64
	responses sync.Map // a chan []byte for each request in flight, by ID

	mu          sync.Mutex
	announced   acme.NodeStatus
	announcedBy *node.Member
	keys        acme.Keys
	keysAt      time.Time
}

// View implements acme.Peers.
func (p *peers) View() acme.ClusterView {
	view := acme.ClusterView{Live: make(map[string]acme.NodeStatus), Failed: make(map[string]time.Time)}
	self := p.node.Current()
	if self == nil {
		return view
	}
	members, err := self.Members()
	if err != nil {
		return view // the node has stopped
	}
	for _, m := range members {
		switch {
		case m.Self:
			view.Self = m.Name
			view.AliveCount++
		case m.State == cluster.MemberAlive:
			view.AliveCount++
		case m.State == cluster.MemberFailed:
			view.Failed[m.Name] = m.Since
		}
	}
	err = self.Read(func(store *cluster.Store, live cluster.Members, _ *cluster.OperatorOrders) {
		for name, m := range live {
			r, ok := store.Get(name, cluster.Key(cluster.KindCertificates))
			current := ok && name != view.Self && r.Boot == m.Boot
			if b := r.Value; current && len(b) >= statusSize && b[0] == statusFormat {
				view.Live[name] = acme.NodeStatus{Role: acme.Role(b[1]), Checksum: binary.BigEndian.Uint64(b[2:])}
			}
		}
	})
	view.Settled = err == nil && self.IsSettled()
	return view
}

// Announce implements acme.Peers.
func (p *peers) Announce(s acme.NodeStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	self := p.node.Current()
	if self == nil || (self == p.announcedBy && s == p.announced) {
		return
	}
	value := binary.BigEndian.AppendUint64([]byte{statusFormat, byte(s.Role)}, s.Checksum)
	if self.Set(cluster.Key(cluster.KindCertificates), value) == nil {
		p.announced, p.announcedBy = s, self
	}
}

// Keys implements acme.Peers.
func (p *peers) Keys() acme.Keys {
	p.mu.Lock()
	defer p.mu.Unlock()
	if self := p.node.Current(); self != nil && time.Since(p.keysAt) >= keysTTL {
		switch keys, err := self.StorageKeys(); {
		case err == nil:
			p.keys, p.keysAt = keys, time.Now()
		case errors.Is(err, cluster.ErrPlain):
			p.keys, p.keysAt = nil, time.Now()
		}
	}
	return p.keys
}

// Call implements acme.Peers.
func (p *peers) Call(ctx context.Context, to string, request []byte) ([]byte, error) {
	id, response := p.lastID.Add(1), make(chan []byte, 1)
	p.responses.Store(id, response)
	defer p.responses.Delete(id)
	for {
		if err := p.send(to, kindRequest, id, request); err != nil {
			return nil, err
		}
		select {
		case body := <-response:
			return body, nil
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return nil, errors.New("it does not respond")
		}
	}
}

func (p *peers) send(to string, kind byte, id uint64, body []byte) error {
	self := p.node.Current()
	if self == nil {
		return control.ErrSuspended
	}
	return self.Send(to, append(binary.BigEndian.AppendUint64([]byte{messageTag, kind}, id), body...))
}

// handleUpdate handles membership changes, and messages about certificates.
func (m *Manager) handleUpdate(u cluster.Update) {
	if u.Members || u.Settled {
		m.acme.PeersChanged()
	}
	for _, d := range u.Data {
		if len(d.Bytes) < headerSize || d.Bytes[0] != messageTag {
			continue
		}
		id, body := binary.BigEndian.Uint64(d.Bytes[2:]), d.Bytes[headerSize:]
		if d.Bytes[1] != kindResponse {
			m.loop.Go(func() {
				_ = m.peers.send(d.From, kindResponse, id, m.acme.HandleRequest(d.From, body)) // requests are retried
			})
		} else if response, ok := m.peers.responses.LoadAndDelete(id); ok { // otherwise it is late, or a duplicate
			response.(chan []byte) <- body
		}
	}
}

// Roles returns the ACME roles that this node and the other live nodes have announced. It is safe on any goroutine.
func (m *Manager) Roles() []acme.Role {
	m.peers.mu.Lock()
	roles := []acme.Role{m.peers.announced.Role}
	m.peers.mu.Unlock()
	for _, other := range m.peers.View().Live {
		roles = append(roles, other.Role)
	}
	return roles
}
