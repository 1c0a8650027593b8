package overload

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/server/internal/control"
)

// calmTime is how long the level must stay Normal before an overload is reported as over.
const calmTime = 5 * time.Second

// measures says what weir does at each level.
var measures = [...]string{
	memory.Shrink:      "shrinking windows and writing buffered request bodies to disk",
	memory.CloseIdle:   "closing idle connections",
	memory.DropStalled: "resetting the largest stalled connections",
	memory.Refuse:      "refusing new connections and requests",
}

// reporter logs each level once per overload, because the level changes many times a second while weir sheds load.
type reporter struct {
	loop     *control.Loop
	highest  memory.Level // of the current overload; Normal if there is none
	began    time.Time
	lastSeen time.Time // when the level was last above Normal
}

func (r *reporter) update(b *memory.Budget, l limit, now time.Time) {
	level := b.Level()
	if level > memory.Normal {
		r.lastSeen = now
	}
	switch {
	case level > r.highest:
		if r.highest == memory.Normal {
			r.began = now
		}
		r.highest = level
		used, room := b.Usage()
		text := "memory is short; " + measures[level]
		r.loop.Log.Warn(text, "step", level.String(), "traffic_bytes", used, "traffic_limit_bytes", room,
			"limit_bytes", l.bytes, "source", l.source, "hint", hints[l.source])
		r.loop.Events.Warning(admin.Event{Kind: "overload", Text: text})
	case r.highest > memory.Normal && now.Sub(r.lastSeen) >= calmTime:
		r.highest = memory.Normal
		const text = "memory is no longer short"
		r.loop.Log.Info(text, "took", r.lastSeen.Sub(r.began).Round(time.Second).String())
		r.loop.Events.Info(admin.Event{Kind: "overload", Text: text})
	}
}
