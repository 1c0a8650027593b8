package control

import (
	"encoding/json"
	"fmt"
	"os"
)

// Stage says when in an upgrade a parcel is sent.
type Stage int

// The stages of an upgrade.
const (
	Offer    Stage = iota // before the successor applies its first configuration
	Transfer              // when the successor takes over the clients
)

// Parcel is the state that a process passes to its successor: JSON values by key, and descriptors. The keys and the
// order of the descriptors are a protocol between releases.
type Parcel struct {
	Stage  Stage
	Values map[string]json.RawMessage
	Files  []int // descriptors; Import removes those that it takes over

	attached []*os.File
	err      error
}

// Put adds a value.
func (p *Parcel) Put(key string, value any) {
	if p.Values == nil {
		p.Values = make(map[string]json.RawMessage)
	}
	text, err := json.Marshal(value)
	p.Values[key] = text
	if err != nil {
		p.err = fmt.Errorf("encode %s: %w", key, err)
	}
}

// Get decodes a value. It leaves the target unchanged if the key is missing.
func (p *Parcel) Get(key string, target any) {
	if text, ok := p.Values[key]; ok {
		if err := json.Unmarshal(text, target); err != nil {
			p.err = fmt.Errorf("decode %s: %w", key, err)
		}
	}
}

// Err returns an error if a Put or Get has failed.
func (p *Parcel) Err() error { return p.err }

// Attach adds the descriptor of a file, and reports whether the file has one. Close closes the file.
func (p *Parcel) Attach(f *os.File) bool {
	fd, err := DescriptorOf(f)
	if err == nil {
		p.Files, p.attached = append(p.Files, fd), append(p.attached, f)
	}
	return err == nil
}

// Take removes and returns the first n descriptors, or nil if there are fewer.
func (p *Parcel) Take(n int) (files []int) {
	if n <= len(p.Files) {
		files, p.Files = p.Files[:n], p.Files[n:]
	}
	return files
}

// Close closes the attached files after the parcel has been sent.
func (p *Parcel) Close() {
	for _, f := range p.attached {
		_ = f.Close()
	}
}

// DescriptorOf returns a file's descriptor. Unlike File.Fd, it does not switch the socket to blocking mode, which would
// affect every process that shares the socket.
func DescriptorOf(f *os.File) (int, error) {
	raw, err := f.SyscallConn()
	if err != nil {
		return -1, err
	}
	number := -1
	err = raw.Control(func(fd uintptr) { number = int(fd) })
	return number, err
}

// Relay forwards changes to the processes that this process has replaced, because a change may affect their remaining
// connections. Only the control goroutine may use it.
type Relay struct {
	sender   func(kind string, value any)
	handlers map[string]func(decode func(any) error)
}

// Connect sets the function that sends a message to the replaced processes.
func (r *Relay) Connect(send func(kind string, value any)) { r.sender = send }

// Send sends a message to all replaced processes. The kinds are a protocol between releases.
func (r *Relay) Send(kind string, value any) {
	if r.sender != nil {
		r.sender(kind, value)
	}
}

// Handle sets the handler for one kind of message, which this process may receive after it has been replaced.
func (r *Relay) Handle(kind string, f func(decode func(any) error)) {
	if r.handlers == nil {
		r.handlers = make(map[string]func(func(any) error))
	}
	r.handlers[kind] = f
}

// Deliver passes a message from the successor to its handler. It ignores unknown kinds.
func (r *Relay) Deliver(kind string, decode func(any) error) {
	if f := r.handlers[kind]; f != nil {
		f(decode)
	}
}
