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

// message is a request to another node, or its answer.
type message struct {
	Format   int               `json:"format"`
	Kind     string            `json:"kind,omitempty"` // empty = an answer
	Names    []string          `json:"names,omitempty"`
	Versions map[string]string `json:"versions,omitempty"`
	Files    []sharedFile      `json:"files,omitempty"`
	Done     int               `json:"done,omitempty"` // how many of Names the answer covers
	Answers  []sharedAnswer    `json:"answers,omitempty"`
	Error    string            `json:"error,omitempty"`
}

// shareFormat is the version of message. Nodes ignore requests of later ones.
const shareFormat = 1

const (
	pieceFiles = 500       // in one request
	pieceBytes = 256 << 10 // of an answer, so that other messages between nodes need not wait long
)

// The kinds of messages.
const (
	listFiles   = "list"
	getFiles    = "get"
	putFiles    = "put"
	putAnswers  = "challenge"
	dropAnswers = "end-challenge"
)

// ask sends a request and returns the answer.
func (s *sharing) ask(ctx context.Context, node string, m message) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	m.Format = shareFormat
	request, err := json.Marshal(m)
	if err != nil {
		return message{}, err
	}
	text, err := s.peers.Ask(ctx, node, request)
	if err != nil {
		return message{}, err
	}
	var answer message
	if err := json.Unmarshal(text, &answer); err != nil {
		return message{}, fmt.Errorf("its answer cannot be read: %w", err)
	}
	if answer.Error != "" {
		return message{}, errors.New(answer.Error)
	}
	return answer, nil
}

// askAll sends a message to all live nodes at the same time, and returns the errors that judge makes of theirs.
func (s *sharing) askAll(ctx context.Context, nodes []string, m message, judge func(string, error) error) error {
	errs := make([]error, len(nodes))
	var running sync.WaitGroup
	for i, node := range nodes {
		running.Go(func() {
			if _, err := s.ask(ctx, node, m); err != nil {
				errs[i] = judge(node, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (s *sharing) liveNodes() []string { return slices.Sorted(maps.Keys(s.peers.Nodes().Live)) }

// answer handles a request of another node.
func (s *sharing) answer(from string, request []byte) message {
	var m message
	if err := json.Unmarshal(request, &m); err != nil || m.Format != shareFormat {
		return message{Error: fmt.Sprintf("request of an unknown format %d", m.Format)}
	}
	switch m.Kind {
	case listFiles:
		return message{Versions: s.versions(), Answers: s.answersNow()}
	case getFiles:
		return s.files(m.Names)
	case putFiles:
		if err := s.accept(from, m.Files); err != nil {
			return message{Error: err.Error()}
		}
	case putAnswers:
		s.addAnswers(m.Answers)
	case dropAnswers:
		s.dropAnswers(m.Answers)
	default:
		return message{Error: "unknown request " + strings.ToValidUTF8(m.Kind, "")}
	}
	return message{}
}
