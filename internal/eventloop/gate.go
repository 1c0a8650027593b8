package eventloop

// Gate is an Accepter that can leave connections in the kernel's queue while it has no room for them.
type Gate interface {
	Accepter
	// Reserve is called before each accept. If it returns false, the listener pauses until Listener.Wake is called,
	// or for at most acceptPause.
	Reserve(ln *Listener) bool
	// Unreserve is called after a series of accepts. It frees a reservation that Accept has not used.
	Unreserve()
}

// Wake ends a pause, and accepts the queued connections. It does nothing while the listener is held or closed.
func (ln *Listener) Wake() {
	if ln.held || ln.closed {
		return
	}
	if ln.resume.Armed() {
		ln.loop.Disarm(&ln.resume)
		ln.Expired(nil)
	}
	ln.event(0)
}
