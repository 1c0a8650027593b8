package cluster

import "fmt"

// MaxData is how many bytes Send takes.
const MaxData = MaxMessage / 2

// Send sends data to a member, whose program gets it in Update.Data. It may be lost: the program has to confirm it. Members that do
// not know such data ignore it; those that do say so, see Understand.
func (n *Node) Send(to string, data []byte) error {
	if len(data) == 0 || len(data) > MaxData {
		return fmt.Errorf("cluster: %d bytes of data, from 1 to %d are possible", len(data), MaxData)
	}
	if _, ok := n.members.address(to); !ok {
		return fmt.Errorf("cluster: %s is not a live member", to)
	}
	n.streams.post(to, Message{From: n.options.Node, Data: data})
	return nil
}

// Understand publishes which version of data this node's program understands.
func (n *Node) Understand(version byte) error { return n.Set(Key(KindData), []byte{version}) }

// Partners returns the other live members, and which version of data each understands; 0 is none.
func (n *Node) Partners() (map[string]byte, error) {
	partners := make(map[string]byte)
	err := n.Read(func(t *Store, m Members, _ *OperatorOrders) {
		for _, name := range m.Names() {
			if name == n.options.Node {
				continue
			}
			partners[name] = 0
			if r, ok := t.Get(name, Key(KindData)); ok && r.Boot == m[name].Boot && len(r.Value) > 0 {
				partners[name] = r.Value[0]
			}
		}
	})
	return partners, err
}
