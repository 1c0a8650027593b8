package acme

import (
	"context"
	"fmt"
	"time"
)

// sharedChallenge is the answer to a challenge.
type sharedChallenge struct {
	Type    string `json:"kind"`
	Name    string `json:"name"`
	KeyAuth string `json:"answer"`
}

// onAllNodes returns a function that answers a challenge on all nodes: the CA may ask any of them.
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
		c.challenges[ch] = nil // nodes that join now get it, too
		c.mu.Unlock()
		remove = func() {
			cleanUp()
			c.mu.Lock()
			delete(c.challenges, ch)
			c.mu.Unlock()
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // it would end by itself
			defer cancel()
			m := message{Kind: endChallenge, Challenges: []sharedChallenge{ch}}
			_ = c.callAll(ctx, c.liveNodes(), m, func(string, error) error { return nil })
		}
		m := message{Kind: startChallenge, Challenges: []sharedChallenge{ch}}
		err = c.callAll(ctx, c.liveNodes(), m, func(node string, err error) error {
			if _, live := c.peers.Nodes().Live[node]; !live {
				return nil // the CA cannot reach a node that is gone
			}
			return fmt.Errorf("the node %s has not confirmed the answer to the challenge: %w", node, err)
		})
		if err != nil {
			remove()
			return nil, err
		}
		return remove, nil
	}
}

// addChallenges answers challenges of another node's orders.
func (c *clusterNode) addChallenges(all []sharedChallenge) {
	c.mu.Lock() // throughout, because requests are repeated
	defer c.mu.Unlock()
	for _, ch := range all {
		_, known := c.challenges[ch]
		present, ok := c.responder.presenters()[ch.Type]
		if known || !ok {
			continue
		}
		cleanUp, err := present(context.Background(), ch.Name, ch.KeyAuth)
		if err != nil {
			c.log.Warn("cannot answer a challenge of another node", "name", ch.Name, "error", err)
			continue
		}
		c.challenges[ch] = cleanUp
		time.AfterFunc(challengeLifetime, func() { c.removeChallenges([]sharedChallenge{ch}) })
	}
}

// removeChallenges takes back answers of another node.
func (c *clusterNode) removeChallenges(all []sharedChallenge) {
	for _, ch := range all {
		c.mu.Lock()
		cleanUp := c.challenges[ch]
		if cleanUp != nil {
			delete(c.challenges, ch)
		}
		c.mu.Unlock()
		if cleanUp != nil {
			cleanUp()
		}
	}
}

// ownChallenges returns the answers to challenges of this node's orders.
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
