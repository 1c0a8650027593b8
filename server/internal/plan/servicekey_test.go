package plan

import "testing"

// TestKeysAreUnique checks that services of providers, whose names have an @, do not get the key of another service.
func TestKeysAreUnique(t *testing.T) {
	owners := make(map[string]string)
	for _, name := range []string{"shop", "shop@http", "shop@udp", "shop@tcp", "shop@http@http", "shop@http@tcp", "shop@docker", "shop@tcp@tcp"} {
		for protocol, key := range map[string]string{"http": HTTPKey(name), "udp": UDPKey(name), "tcp": tcpKey(name)} {
			if other, taken := owners[key]; taken {
				t.Errorf("%s is the key of %s and of %s service %s", key, other, protocol, name)
			}
			owners[key] = protocol + " service " + name
			if n, p := SplitKey(key); n != name || p != protocol {
				t.Errorf("the key of %s service %s is %s, which is read as %s service %s", protocol, name, key, p, n)
			}
		}
	}
	for _, name := range []string{"shop", "shop@docker"} {
		if tcpKey(name) != name {
			t.Errorf("the key of %s has changed to %s", name, tcpKey(name))
		}
	}
}
