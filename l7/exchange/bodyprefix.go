package exchange

// ReadBodyPrefix is like ReadBody, but stops once it has n bytes of content. The rest of the body is streamed.
func (x *Exchange) ReadBodyPrefix(n int64) (Action, error) {
	for r := &x.request; !r.body.Done() && r.body.Content() < n; {
		if x.worker.bufferedBytes > maxKept {
			return Answered, errFullLoop
		}
		x.startBuffering(int64(len(r.replay.sent)) + n - r.body.Content() - 1)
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
