package acme

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// message is a request to another node, or the response.
type message struct {
	Format     int               `json:"format"`
	Kind       string            `json:"kind,omitempty"` // empty in a response
	Names      []string          `json:"names,omitempty"`
	Versions   map[string]string `json:"versions,omitempty"`
	Files      []sharedFile      `json:"files,omitempty"`
	Done       int               `json:"done,omitempty"` // how many of the requested names a response covers
	Challenges []sharedChallenge `json:"answers,omitempty"`
	Error      string            `json:"error,omitempty"`
}

const (
	messageFormat = 1         // nodes reject requests of other versions
	maxBatchFiles = 500       // per request
	maxBatchBytes = 256 << 10 // per response, so that other messages between nodes are not delayed for long
)

// The kinds of requests.
const (
	listFiles      = "list"
	getFiles       = "get"
	putFiles       = "put"
	startChallenge = "challenge"
	endChallenge   = "end-challenge"
	renewNames     = "renew"
)

// call sends a request and returns the response.
func (c *clusterNode) call(ctx context.Context, node string, m message) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	m.Format = messageFormat
	request, err := json.Marshal(m)
	if err != nil {
		return message{}, err
	}
	data, err := c.peers.Call(ctx, node, request)
	if err != nil {
		return message{}, err
	}
	var response message
	if err := json.Unmarshal(data, &response); err != nil {
		return message{}, fmt.Errorf("its response cannot be read: %w", err)
	}
	if response.Error != "" {
		return message{}, errors.New(response.Error)
	}
	return response, nil
}

// callAll sends a request to nodes concurrently. It passes each failure to onError, and joins the results.
func (c *clusterNode) callAll(ctx context.Context, nodes []string, m message, onError func(string, error) error) error {
	errs := make([]error, len(nodes))
	var running sync.WaitGroup
	for i, node := range nodes {
		running.Go(func() {
			if _, err := c.call(ctx, node, m); err != nil {
				errs[i] = onError(node, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (c *clusterNode) liveNodes() []string { return slices.Sorted(maps.Keys(c.peers.View().Live)) }

// handle returns the response to a request from another node.
func (c *clusterNode) handle(from string, request []byte) message {
	var m message
	if err := json.Unmarshal(request, &m); err != nil || m.Format != messageFormat {
		return message{Error: fmt.Sprintf("request of an unknown format %d", m.Format)}
	}
	switch m.Kind {
	case listFiles:
		return message{Versions: c.versions(), Challenges: c.ownChallenges()}
	case getFiles:
		return c.fileBatch(m.Names)
	case putFiles:
		if err := c.accept(from, m.Files); err != nil {
			return message{Error: err.Error()}
		}
	case startChallenge:
		c.addChallenges(m.Challenges)
	case endChallenge:
		c.removeChallenges(m.Challenges)
	case renewNames:
		err := errNoLeader
		if c.isLeader() {
			err = c.renewHere(m.Names)
		}
		if err != nil {
			return message{Error: err.Error()}
		}
	default:
		return message{Error: "unknown request " + strings.ToValidUTF8(m.Kind, "")}
	}
	return message{}
}
