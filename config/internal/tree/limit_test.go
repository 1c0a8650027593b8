package tree

import (
	"testing"
	"time"
)

func TestTemplateEndsInTime(t *testing.T) {
	r := &rendering{marks: make([]mark, 1), end: time.Now()}
	for range 1000 {
		if _, err := r.step(0); err != nil {
			return
		}
	}
	t.Error("the template was not stopped")
}
