package acme

import (
	"context"
	"fmt"
	"time"
)

// sharedAnswer is the answer to a challenge.
type sharedAnswer struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Answer string `json:"answer"`
}

// everywhere returns a function that answers a challenge on all nodes: the CA may ask any of them.
func (s *sharing) everywhere(kind string, here presenter) presenter {
	if s == nil {
		return here
	}
	return func(ctx context.Context, name, answer string) (remove func(), err error) {
		takeBack, err := here(ctx, name, answer)
		if err != nil {
			return nil, err
		}
		a := sharedAnswer{kind, name, answer}
		s.mu.Lock()
		s.answers[a] = nil // nodes that join now get it, too
		s.mu.Unlock()
		remove = func() {
			takeBack()
			s.mu.Lock()
			delete(s.answers, a)
			s.mu.Unlock()
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // it would end by itself
			defer cancel()
			m := message{Kind: dropAnswers, Answers: []sharedAnswer{a}}
			_ = s.askAll(ctx, s.liveNodes(), m, func(string, error) error { return nil })
		}
		m := message{Kind: putAnswers, Answers: []sharedAnswer{a}}
		err = s.askAll(ctx, s.liveNodes(), m, func(node string, err error) error {
			if _, live := s.peers.Nodes().Live[node]; !live {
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

// addAnswers answers challenges of another node's orders.
func (s *sharing) addAnswers(all []sharedAnswer) {
	s.mu.Lock() // throughout, because requests are repeated
	defer s.mu.Unlock()
	for _, a := range all {
		_, known := s.answers[a]
		here, ok := s.Answers.presenters()[a.Kind]
		if known || !ok {
			continue
		}
		takeBack, err := here(context.Background(), a.Name, a.Answer)
		if err != nil {
			s.log.Warn("cannot answer a challenge of another node", "name", a.Name, "error", err)
			continue
		}
		s.answers[a] = takeBack
		time.AfterFunc(answerLifetime, func() { s.dropAnswers([]sharedAnswer{a}) })
	}
}

// dropAnswers takes back answers of another node.
func (s *sharing) dropAnswers(all []sharedAnswer) {
	for _, a := range all {
		s.mu.Lock()
		takeBack := s.answers[a]
		if takeBack != nil {
			delete(s.answers, a)
		}
		s.mu.Unlock()
		if takeBack != nil {
			takeBack()
		}
	}
}

// answersNow returns the answers to challenges of this node's orders.
func (s *sharing) answersNow() (all []sharedAnswer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for a, takeBack := range s.answers {
		if takeBack == nil {
			all = append(all, a)
		}
	}
	return all
}
