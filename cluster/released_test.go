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

// releasedState has a directory for each release, with the files that the release wrote.
const releasedState = "../internal/released/testdata"

var releases = []string{"2cc9f569", "50af88c4", "57d7eaf5", "cc979cd0", "ab1f96c7"}

// The secrets of the cluster that wrote them: the one in its key file, and the one that replaced it by weir keys use.
const (
	releasedFirstSecret  = "the first key of the sample 0001"
	releasedSecondSecret = "the second key of the sample 002"
)

func readReleasedState(t *testing.T, release string) Saved {
	t.Helper()
	saved, err := readState(filepath.Join(releasedState, release, "cluster-prod-lb-1.json"))
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func TestReleasedStateFile(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) { testReleasedStateFile(t, release) })
	}
}

func testReleasedStateFile(t *testing.T, release string) {
	key := func(secret string) EncryptionKey {
		k, err := deriveKey([]byte(secret), "prod")
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	stamp := func(wall int64) Timestamp { return Timestamp{Wall: wall, Node: "lb-1"} }
	addr := netip.MustParseAddrPort
	times := map[string]struct {
		boot uint64

		drain, weight, share, beforeUndrain, undrain, keys, seen int64

		peersFrom string
		roster    []KnownNode
	}{
		"2cc9f569": {
			boot: 117851527194604140, drain: 1798271604512, weight: 1798271604574, share: 1798271604650,
			beforeUndrain: 1798271604705, undrain: 1798271604788, keys: 1798271605994, seen: 1798271609,
		},
		"50af88c4": {
			boot: 117867952008952942, drain: 1798522238658, weight: 1798522239028, share: 1798522239378,
			beforeUndrain: 1798522239378, undrain: 1798522240100, keys: 1798522240847, seen: 1798522245,
		},
		"57d7eaf5": {
			boot: 117877597595237862, drain: 1798669421633, weight: 1798669421881, share: 1798669422122,
			beforeUndrain: 1798669422363, undrain: 1798669422623, keys: 1798669423059, seen: 1798669427,
		},
		"cc979cd0": {
			boot: 117893734570125225, drain: 1798915647659, weight: 1798915647879, share: 1798915648057,
			beforeUndrain: 1798915648257, undrain: 1798915648489, keys: 1798915648961, seen: 1798915656,
			peersFrom: "e87c5888c3b015b4d40c46be556deecb",
			roster: []KnownNode{
				{Peer: Peer{Name: "lb-2", Addr: addr("10.0.0.12:7946"), Seen: 1798915627}, Boot: 117893734571852566},
			},
		},
		"ab1f96c7": {
			boot: 117937238817758862, drain: 1799579478906, weight: 1799579479125, share: 1799579479283,
			beforeUndrain: 1799579479457, undrain: 1799579479642, keys: 1799579480018, seen: 1799579484,
			peersFrom: "e87c5888c3b015b4d40c46be556deecb",
			roster: []KnownNode{
				{Peer: Peer{Name: "lb-2", Addr: addr("10.0.0.12:7946"), Seen: 1799579449}, Boot: 117937238810915709},
			},
		},
	}[release]
	want := Saved{
		Boot: times.boot,
		Commands: []OperatorOrder{
			{
				Target: Target{Service: "files@http"},
				Aspect: Drain, By: "alice", Stamp: stamp(times.undrain), Over: times.beforeUndrain,
			},
			{
				Target: Target{Service: "shop@http", Backend: addr("10.0.1.1:8080")},
				Aspect: Drain, On: true, Within: 300, By: "alice", Stamp: stamp(times.drain),
			},
			{
				Target: Target{Service: "files@http", Backend: addr("10.0.0.12:32770")},
				Aspect: Weight, On: true, Share: 2500, By: "alice", Stamp: stamp(times.share), Over: times.weight,
			},
			{
				Target: Target{Service: "shop@http", Backend: addr("10.0.1.2:8080")},
				Aspect: Weight, On: true, Value: 3, By: "alice", Stamp: stamp(times.weight), Over: times.drain,
			},
		},
		Peers: []Peer{{Name: "lb-2", Addr: addr("10.0.0.12:7946"), Seen: times.seen}},
		Ring: KeyRing{
			Keys: []EncryptionKey{key(releasedSecondSecret), key(releasedFirstSecret)}, Stamp: stamp(times.keys),
		},
		RingFrom:  "9ae51121b7c4083dd9c8c05f8d88e846db5c73fd398a3f3497a12b33dc39d5ad",
		PeersFrom: times.peersFrom,
		Roster:    times.roster,
	}
	got := readReleasedState(t, release)
	if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
		t.Errorf("state (-want +got):\n%s", diff)
	}
}

// A node whose key file still has the first secret must take the changed keys from the state file, and decrypt its
// certificates with them.
func TestReleasedEncryptedFiles(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) { testReleasedEncryptedFiles(t, release) })
	}
}

func testReleasedEncryptedFiles(t *testing.T, release string) {
	saved := readReleasedState(t, release)
	keys, err := newKeyState(NodeOptions{Name: "prod", Keys: [][]byte{[]byte(releasedFirstSecret)}}, saved)
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(releasedState, release, "certificates-encrypted", "*.json"))
	if err != nil || len(files) != 3 {
		t.Fatalf("got files %v and error %v, want 3 files", files, err)
	}
	for _, file := range files {
		name := filepath.Base(file)
		want, err := os.ReadFile(filepath.Join(releasedState, release, "certificates", name))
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
