package server

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A stopped server leaves no goroutines.
func TestMain(m *testing.M) {
	weirtest.AddSpareProcessors()
	goleak.VerifyTestMain(m)
}
