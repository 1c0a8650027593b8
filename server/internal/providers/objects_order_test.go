package providers

import "testing"

func TestFirstKeepsTheProvidersOrder(t *testing.T) {
	extract := func(first, second string) serverList {
		servers := []any{map[string]any{"address": first}, map[string]any{"address": second}}
		service := map[string]any{"loadBalancer": map[string]any{"strategy": "first", "servers": servers}}
		_, list := new(serverExtractor).fromService("tcp", service)
		return list
	}
	byAddress := extract("10.0.0.2:1", "10.0.0.1:1").endpoints
	if len(byAddress) != 2 || byAddress[0].Position != 2 || byAddress[1].Position != 1 {
		t.Errorf("got %+v, want the higher address at position 1", byAddress)
	}
	if got := extract("10.0.0.2:1", "db.test:1").endpoints; len(got) > 0 {
		t.Errorf("%+v was separated from a server with a host name", got)
	}
}
