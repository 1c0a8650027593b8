package overload

import "time"

// limitInterval is how often the limit is read again. systemctl set-property, docker update and resizing a pod change it.
const limitInterval = 2 * time.Second

// limitWatcher notices changes of the memory limit.
type limitWatcher struct {
	find func() limit
	last limit
	next time.Time
}

// poll returns the limit to use instead of current. A change must be read twice in a row, because a process without
// free descriptors cannot read the files, which looks like a limit that was lifted.
func (w *limitWatcher) poll(current limit, now time.Time) limit {
	if now.Before(w.next) {
		return current
	}
	w.next = now.Add(limitInterval)
	found := w.find()
	if found.code == 0 || found.bytes == 0 { // /proc is not readable
		return current
	}
	found.code = current.code
	if found != w.last {
		w.last = found
		return current
	}
	return found
}
