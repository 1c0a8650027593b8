package handover

import (
	"errors"
	"fmt"
	"os"
)

// Branch sends a message with one end of a new link, and returns the other end. A receiver that does not know the
// message closes its end.
func (l *Link) Branch(kind string, content any) (*Link, error) {
	branch, otherEnd, err := Pair()
	if err != nil {
		return nil, err
	}
	defer otherEnd.Close()
	if err := l.Send(kind, content, int(otherEnd.Fd())); err != nil {
		return nil, errors.Join(err, branch.Close())
	}
	return branch, nil
}

// Branch takes the link from a message that Link.Branch has sent.
func (m *Message) Branch() (*Link, error) {
	if len(m.Files) != 1 {
		return nil, fmt.Errorf("handover message %q has %d descriptors, want 1", m.Kind, len(m.Files))
	}
	file := os.NewFile(uintptr(m.Files[0]), "handover")
	m.Files = nil
	return Attach(file)
}
