package control

import (
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

// maxEvents is the number of events that are kept.
const maxEvents = 1000

// Events is a ring buffer of the latest events. It is safe for concurrent use.
type Events struct {
	mu   sync.Mutex
	ring [maxEvents]admin.Event
	last uint64 // ID of the latest event; zero if there is none
}

// Info adds an event that needs no attention.
func (l *Events) Info(e admin.Event) { l.add("info", e) }

// Warning adds an event that may need attention.
func (l *Events) Warning(e admin.Event) { l.add("warning", e) }

func (l *Events) add(level string, e admin.Event) {
	e.Text = config.HideURLs(e.Text)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	e.ID, e.Time, e.Level = l.last, time.Now(), level
	l.ring[e.ID%maxEvents] = e
}

// List returns a copy of the events, newest first.
func (l *Events) List() []admin.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []admin.Event
	for id := l.last; id > 0 && l.last-id < maxEvents; id-- {
		all = append(all, l.ring[id%maxEvents])
	}
	return all
}
