package plan

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"testing"
)

// TestKeysAreUnique checks that services of providers, whose names have an @, do not get the key of another service.
func TestKeysAreUnique(t *testing.T) {
	owners := make(map[string]string)
	for _, name := range []string{"shop", "shop@http", "shop@udp", "shop@tcp", "shop@http@http", "shop@http@tcp", "shop@docker", "shop@tcp@tcp"} {
		for _, protocol := range []Protocol{HTTP, UDP, TCP} {
			key := protocol.Key(name).String()
			if other, taken := owners[key]; taken {
				t.Errorf("%s is the key of %s and of %s service %s", key, other, protocol, name)
			}
			owners[key] = string(protocol) + " service " + name
			if got := ParseServiceKey(key); got != protocol.Key(name) {
				t.Errorf("the key of %s service %s is %s, which is read as %s service %s", protocol, name, key, got.Protocol, got.Name)
			}
		}
	}
}

// Other nodes and earlier releases depend on the text of keys, and the admin API on their order.
func TestKeyText(t *testing.T) {
	keys := map[ServiceKey]string{
		TCP.Key("shop"): "shop", UDP.Key("shop"): "shop@udp", HTTP.Key("shop"): "shop@http", HTTP.Key("shop-2"): "shop-2@http",
		TCP.Key("shop@docker"): "shop@docker", TCP.Key("shop@http"): "shop@http@tcp", HTTP.Key("shop@http"): "shop@http@http",
		TCP.Key("http"): "http",
	}
	var sorted []string
	for _, key := range SortedKeys(keys) {
		if key.String() != keys[key] {
			t.Errorf("the text of %s service %s is %s, want %s", key.Protocol, key.Name, key, keys[key])
		}
		sorted = append(sorted, keys[key])
	}
	if !slices.IsSorted(sorted) {
		t.Errorf("keys are not sorted by their text: %v", sorted)
	}
	data, err := json.Marshal(keys)
	var byText map[string]string
	var back map[ServiceKey]string
	if err := errors.Join(err, json.Unmarshal(data, &byText), json.Unmarshal(data, &back)); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(slices.Sorted(maps.Keys(byText)), sorted) || !maps.Equal(back, keys) {
		t.Errorf("keys are encoded as %s and decoded as %v", data, back)
	}
}
