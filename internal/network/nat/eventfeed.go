package nat

import "time"

// startReader feeds conntrack events to the flow table. A process that may not read events has no flows either.
func (f *Forwarder) startReader() {
	socket, err := openEventSocket()
	if err != nil {
		return
	}
	requests, err := openNetfilter() // a socket gets no events for its own requests
	if err != nil {
		socket.free()
		return
	}
	observe := func(fl *flow, gone bool, now time.Time) {
		if f.pins.observe(fl, gone, now); !gone && fl.blocksPort() {
			_, _ = requests.Write(fl.tuple().appendDelete(nil)) // otherwise the entry expires
		}
		if gone {
			f.reportDestroyed(fl)
		}
	}
	f.reader = &eventReader{
		receive: socket.read, flows: f.flows, observe: observe, flush: f.flushRecords, lost: f.onEventsLost,
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer socket.free()
		defer requests.Close()
		f.reader.run(socket)
	}()
	f.stopReader = func() {
		socket.Close()
		<-done
		f.reader, f.stopReader = nil, func() {}
	}
}

func (f *Forwarder) onEventsLost() {
	f.eventsLost.Store(true)
	f.signal()
}

// flushRecords flushes the records of flows that have ended.
func (f *Forwarder) flushRecords() {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	f.flush()
}

// reportDestroyed handles the end of a conntrack entry. The kernel silently deletes masqueraded connections when their
// interface is disabled, or when they expire.
func (f *Forwarder) reportDestroyed(fl *flow) {
	if fl.mark&ownerMask == markOwner && fl.connected() && fl.masqueraded() {
		client, server := fl.ends()
		f.hooks.Lost(client)
		f.hooks.Lost(server)
	}
}
