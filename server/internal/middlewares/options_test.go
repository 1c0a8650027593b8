package middlewares

import (
	"testing"

	"github.com/weirlb/weir/config"
)

func TestBufferingOfRequestsOnly(t *testing.T) {
	b := config.Buffering{MemRequestBodyBytes: 1, MemResponseBodyBytes: 2, MaxResponseBodyBytes: 3}
	for _, only := range []bool{false, true} {
		b.RequestsOnly = only
		o := bufferingOptions(&b)
		if o.MemRequest != 1 || (o.MemResponse == 0) != only || o.MaxResponse != 3 {
			t.Errorf("requests only: %v, %+v", only, o)
		}
	}
}
