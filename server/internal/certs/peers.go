package certs

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

// A message about certificates between nodes is certificateMessage, request or answer, the number of the request, and the text.
const (
	certificateMessage = 'a'
	certificateRequest = 'q'
	certificateAnswer  = 'r'
	certificateHead    = 2 + 8
)

const (
	standingFormat = 1           // first byte of the record with a node's acme.Standing
	repeatRequest  = time.Second // messages between nodes may be lost
	keysAge        = time.Second // how long the keys for stored files are remembered
)

// certificatePeers connects acme with the other nodes of the cluster. It implements acme.Peers.
type certificatePeers struct {
	node *node.Node

	mu        sync.Mutex
	last      uint64 // number of a request
	waiting   map[uint64]chan []byte
	announced acme.NodeStatus
	by        *node.Member // that has published announced
	keys      acme.Keys
	keysAt    time.Time
}

// View implements acme.Peers.
func (p *certificatePeers) View() acme.ClusterView {
	all := acme.ClusterView{Live: make(map[string]acme.NodeStatus), Failed: make(map[string]time.Time)}
	node := p.node.Current()
	if node == nil {
		return all
	}
	views, err := node.Members()
	if err != nil {
		return all // the node has stopped
	}
	for _, v := range views {
		switch {
		case v.Self:
			all.Self = v.Name
			all.AliveCount++
		case v.State == cluster.MemberAlive:
			all.AliveCount++
		case v.State == cluster.MemberFailed:
			all.Failed[v.Name] = v.Since
		}
	}
	err = node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for name, member := range m {
			r, ok := t.Get(name, cluster.Key(cluster.KindCertificates))
			if ok && name != all.Self && r.Boot == member.Boot && len(r.Value) >= certificateHead && r.Value[0] == standingFormat {
				all.Live[name] = acme.NodeStatus{Role: acme.Role(r.Value[1]), Checksum: binary.BigEndian.Uint64(r.Value[2:])}
			}
		}
	})
	all.Settled = err == nil && node.IsSettled()
	return all
}

// Announce implements acme.Peers.
func (p *certificatePeers) Announce(s acme.NodeStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	node := p.node.Current()
	if node == nil || node == p.by && s == p.announced {
		return
	}
	value := binary.BigEndian.AppendUint64([]byte{standingFormat, byte(s.Role)}, s.Checksum)
	if node.Set(cluster.Key(cluster.KindCertificates), value) == nil {
		p.announced, p.by = s, node
	}
}

// Keys implements acme.Peers.
func (p *certificatePeers) Keys() acme.Keys {
	p.mu.Lock()
	defer p.mu.Unlock()
	if node := p.node.Current(); node != nil && time.Since(p.keysAt) >= keysAge {
		keys, err := node.StorageKeys()
		switch {
		case err == nil:
			p.keys, p.keysAt = keys, time.Now()
		case errors.Is(err, cluster.ErrPlain):
			p.keys, p.keysAt = nil, time.Now()
		}
	}
	return p.keys
}

// Call implements acme.Peers.
func (p *certificatePeers) Call(ctx context.Context, to string, request []byte) ([]byte, error) {
	answer := make(chan []byte, 1)
	p.mu.Lock()
	p.last++
	id := p.last
	if p.waiting == nil {
		p.waiting = make(map[uint64]chan []byte)
	}
	p.waiting[id] = answer
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.waiting, id)
	}()
	repeat := time.NewTicker(repeatRequest)
	defer repeat.Stop()
	for {
		if err := p.send(to, certificateRequest, id, request); err != nil {
			return nil, err
		}
		select {
		case text := <-answer:
			return text, nil
		case <-repeat.C:
		case <-ctx.Done():
			return nil, errors.New("it does not answer")
		}
	}
}

func (p *certificatePeers) send(to string, kind byte, id uint64, text []byte) error {
	node := p.node.Current()
	if node == nil {
		return control.ErrSuspended
	}
	return node.Send(to, append(binary.BigEndian.AppendUint64([]byte{certificateMessage, kind}, id), text...))
}

// receiveCertificates handles messages about certificates, and changes of membership.
func (m *Manager) receiveCertificates(u cluster.Update) {
	if u.Members || u.Settled {
		m.acme.PeersChanged()
	}
	for _, d := range u.Data {
		if len(d.Bytes) < certificateHead || d.Bytes[0] != certificateMessage {
			continue
		}
		id, text := binary.BigEndian.Uint64(d.Bytes[2:]), d.Bytes[certificateHead:]
		if d.Bytes[1] == certificateAnswer {
			m.sharing.answered(id, text)
			continue
		}
		m.loop.Go(func() {
			_ = m.sharing.send(d.From, certificateAnswer, id, m.acme.HandleRequest(d.From, text)) // requests are repeated
		})
	}
}

func (p *certificatePeers) answered(id uint64, text []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.waiting[id] <- text:
	default: // it is late, or comes twice
	}
}

// Roles returns the ACME roles that this node and the other live nodes have announced. It is safe on any goroutine.
func (m *Manager) Roles() []acme.Role {
	m.sharing.mu.Lock()
	roles := []acme.Role{m.sharing.announced.Role}
	m.sharing.mu.Unlock()
	for _, other := range m.sharing.View().Live {
		roles = append(roles, other.Role)
	}
	return roles
}
