package rollout

import (
	"strings"
	"testing"
)

func TestChooseTrialNodes(t *testing.T) {
	type uses = map[string]entrypointTraffic
	for name, tt := range map[string]struct {
		a, b, c uses
		want    string
	}{
		"no clients":         {uses{"web": {}}, uses{"web": {}}, nil, "a"},
		"all are busy":       {uses{"web": {20}}, uses{"web": {90}}, uses{"web": {50}}, "a"},
		"only monitoring":    {uses{"web": {1}}, uses{"web": {90}}, uses{"web": {1}}, "b"},
		"the address moved":  {uses{"web": {0, 0, 500}}, uses{"web": {}}, uses{"web": {0, 1, 2}}, "c"},
		"rare clients":       {uses{"web": {}}, uses{"web": {0, 0, 0.1}}, nil, "b"},
		"two addresses":      {uses{"db": {}, "web": {}}, uses{"db": {5}, "web": {}}, uses{"db": {}, "web": {7}}, "b c"},
		"one node is enough": {uses{"db": {}, "web": {9}}, uses{"db": {5}, "web": {9}}, nil, "b"},
	} {
		if got := strings.Join(chooseTrialNodes("a", map[string]uses{"a": tt.a, "b": tt.b, "c": tt.c}), " "); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
