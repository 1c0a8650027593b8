package exchange

// ReadBodyPrefix is like ReadBody, but stops once it has n bytes of content. The rest of the body is streamed.
func (x *Exchange) ReadBodyPrefix(n int64) (Action, error) {
	for r := &x.request; !r.inMemory(); {
		content := r.body.Content()
		if r.spool != nil {
			content = int64(len(x.Body()))
		}
		if content >= n {
			break
		}
		if x.worker.bufferedBytes > maxKept {
			return Answered, errFullLoop
		}
		x.startBuffering(int64(len(r.replay.sent)) + n - content - 1)
		switch {
		case x.phase != routing:
			return Answered, nil
		case r.buffering:
			x.chain.next-- // call this middleware again
			return Wait, nil
		}
	}
	return Next, nil
}
