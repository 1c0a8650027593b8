package acme

import (
	"context"
	"fmt"
	"time"
)

// sharedChallenge is what another node needs to respond to a challenge.
type sharedChallenge struct {
	Type    string `json:"kind"`
	Name    string `json:"name"`
	KeyAuth string `json:"answer"`
}

// onAllNodes extends a local presenter to all nodes, because the CA may connect to any of them.
func (c *clusterNode) onAllNodes(challengeType string, present presenter) presenter {
	if c == nil {
		return present
	}
	return func(ctx context.Context, name, keyAuth string) (remove func(), err error) {
		cleanUp, err := present(ctx, name, keyAuth)
		if err != nil {
			return nil, err
		}
		ch := sharedChallenge{challengeType, name, keyAuth}
		c.mu.Lock()
		c.challenges[ch] = nil // nodes that join later pull it
		c.mu.Unlock()
		remove = func() {
			cleanUp()
			c.mu.Lock()
			delete(c.challenges, ch)
			c.mu.Unlock()
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // it expires anyway
			defer cancel()
			m := message{Kind: endChallenge, Challenges: []sharedChallenge{ch}}
			_ = c.callAll(ctx, c.liveNodes(), m, func(string, error) error { return nil })
		}
		m := message{Kind: startChallenge, Challenges: []sharedChallenge{ch}}
		err = c.callAll(ctx, c.liveNodes(), m, func(node string, err error) error {
			if _, live := c.peers.View().Live[node]; !live {
				return nil // the CA cannot reach a failed node either
			}
			return fmt.Errorf("the node %s has not confirmed the challenge response: %w", node, err)
		})
		if err != nil {
			remove()
			return nil, err
		}
		return remove, nil
	}
}

// addChallenges presents the challenges of another node's orders.
func (c *clusterNode) addChallenges(all []sharedChallenge) {
	c.mu.Lock() // held throughout, because a retransmitted request may be handled concurrently
	defer c.mu.Unlock()
	for _, ch := range all {
		_, known := c.challenges[ch]
		present, ok := c.responder.presenters()[ch.Type]
		if known || !ok {
			continue
		}
		cleanUp, err := present(context.Background(), ch.Name, ch.KeyAuth)
		if err != nil {
			c.log.Warn("cannot respond to a challenge of another node", "name", ch.Name, "error", err)
			continue
		}
		c.challenges[ch] = cleanUp
		time.AfterFunc(challengeLifetime, func() { c.removeChallenges([]sharedChallenge{ch}) })
	}
}

// removeChallenges cleans up the challenges of another node's orders.
func (c *clusterNode) removeChallenges(all []sharedChallenge) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ch := range all {
		if cleanUp := c.challenges[ch]; cleanUp != nil {
			delete(c.challenges, ch)
			cleanUp()
		}
	}
}

// ownChallenges returns the challenges of this node's orders.
func (c *clusterNode) ownChallenges() (all []sharedChallenge) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ch, cleanUp := range c.challenges {
		if cleanUp == nil {
			all = append(all, ch)
		}
	}
	return all
}
