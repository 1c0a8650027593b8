package cluster

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// releasedState holds files as release 2cc9f569 wrote them.
const releasedState = "../internal/released/testdata/2cc9f569"

// The secrets of the cluster that wrote them: the one in its key file, and the one that replaced it by weir keys use.
const (
	releasedFirstSecret  = "the first key of the sample 0001"
	releasedSecondSecret = "the second key of the sample 002"
)

func readReleasedState(t *testing.T) Saved {
	t.Helper()
	saved, err := readState(filepath.Join(releasedState, "cluster-prod-lb-1.json"))
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func TestReleasedStateFile(t *testing.T) {
	key := func(secret string) EncryptionKey {
		k, err := deriveKey([]byte(secret), "prod")
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	stamp := func(wall int64) Timestamp { return Timestamp{Wall: wall, Node: "lb-1"} }
	addr := netip.MustParseAddrPort
	want := Saved{
		Boot: 117851527194604140,
		Commands: []OperatorOrder{
			{Target: Target{Service: "files@http"}, Aspect: Drain, By: "alice", Stamp: stamp(1798271604788), Over: 1798271604705},
			{
				Target: Target{Service: "shop@http", Backend: addr("10.0.1.1:8080")},
				Aspect: Drain, On: true, Within: 300, By: "alice", Stamp: stamp(1798271604512),
			},
			{
				Target: Target{Service: "files@http", Backend: addr("10.0.0.12:32770")},
				Aspect: Weight, On: true, Share: 2500, By: "alice", Stamp: stamp(1798271604650), Over: 1798271604574,
			},
			{
				Target: Target{Service: "shop@http", Backend: addr("10.0.1.2:8080")},
				Aspect: Weight, On: true, Value: 3, By: "alice", Stamp: stamp(1798271604574), Over: 1798271604512,
			},
		},
		Peers:    []Peer{{Name: "lb-2", Addr: addr("10.0.0.12:7946"), Seen: 1798271609}},
		Ring:     KeyRing{Keys: []EncryptionKey{key(releasedSecondSecret), key(releasedFirstSecret)}, Stamp: stamp(1798271605994)},
		RingFrom: "9ae51121b7c4083dd9c8c05f8d88e846db5c73fd398a3f3497a12b33dc39d5ad",
	}
	if diff := cmp.Diff(want, readReleasedState(t), cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
		t.Errorf("state (-want +got):\n%s", diff)
	}
}

// A node whose key file still has the first secret must take the changed keys from the state file, and decrypt its
// certificates with them.
func TestReleasedEncryptedFiles(t *testing.T) {
	keys, err := newKeyState(NodeOptions{Name: "prod", Keys: [][]byte{[]byte(releasedFirstSecret)}}, readReleasedState(t))
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(releasedState, "certificates-encrypted", "*.json"))
	if err != nil || len(files) != 3 {
		t.Fatalf("got files %v and error %v, want 3 files", files, err)
	}
	for _, file := range files {
		name := filepath.Base(file)
		want, err := os.ReadFile(filepath.Join(releasedState, "certificates", name))
		if err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var envelope struct{ Sealed []byte }
		if err := json.Unmarshal(data, &envelope); err != nil {
			t.Fatal(err)
		}
		got, current, err := StorageKeys{keys: keys.keyRing.Keys}.Open(envelope.Sealed)
		if err != nil || !current || !bytes.Equal(got, bytes.TrimSpace(want)) {
			t.Errorf("%s: got current = %t, error %v and\n%s\nwant the current key and\n%s", name, current, err, got, want)
		}
	}
}
