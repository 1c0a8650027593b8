package storetest

import (
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
)

// MeasureChanges measures the time from writing the rule of the existing router s0 until the provider's result has it.
func MeasureChanges(b *testing.B, o store.Options, write func(key, value string)) {
	ctx, rules := b.Context(), make(chan any)
	go store.Watch(ctx, o, func(items []provider.Item, _ []provider.Refusal, _ error) {
		if i, ok := provider.Find(items, "http.routers.s0@"+o.Provider); ok {
			select {
			case rules <- items[i].Value.(map[string]any)["rule"]:
			case <-ctx.Done():
			}
		}
	})
	change := func(rule string) {
		write(o.Root+"/http/routers/s0/rule", rule)
		for <-rules != rule {
		}
	}
	<-rules
	change("Host(`first`)") // waits for the pause after the first read
	for i := 0; b.Loop(); i++ {
		change(fmt.Sprintf("Host(`v%d`)", i))
	}
}
