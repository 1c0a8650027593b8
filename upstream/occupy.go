package upstream

// Occupy counts a connection to a backend of the pool that another process has opened and this one continues. Release ends
// it. No limit applies, because the connection exists.
func (p *Pool) Occupy(b *Backend) { b.raisePeak(b.active.Add(1)) }

// Connected counts a connection to a backend of the pool that the kernel has made. Release ends it.
func (p *Pool) Connected(b *Backend) {
	b.raisePeak(b.active.Add(1))
	b.total.Add(1)
}

// Reserve keeps n more slots of a backend free for other processes, or fewer if n is negative. Reserved slots count
// toward MaxConnections, but are not connections.
func (p *Pool) Reserve(b *Backend, n int64) {
	b.reserved.Add(n)
	if n < 0 {
		p.serveQueue()
	}
}

// Reserved returns the sum of all calls of Pool.Reserve.
func (b *Backend) Reserved() int64 { return b.reserved.Load() }
