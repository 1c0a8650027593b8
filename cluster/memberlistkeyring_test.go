package cluster

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

// applyKeys replaces any keys by any others, without changing the slice that concurrent readers have.
func TestApplyKeys(t *testing.T) {
	tests := []struct{ from, to string }{
		{"1", "12"}, {"12", "21"}, {"21", "2"}, {"1234", "4"}, {"123", "31"}, {"123", "13"}, {"12", "34"}, {"1234", "4321"},
	}
	of := func(s string) KeyRing { return keyRingOf(1, []byte(s)...) }
	for _, tt := range tests {
		t.Run(tt.from+" to "+tt.to, func(t *testing.T) {
			keyring, err := newKeyring(of(tt.from))
			if err != nil {
				t.Fatal(err)
			}
			before := keyring.GetKeys()
			seen := slices.Clone(before)
			if err := applyKeys(keyring, of(tt.to).Keys); err != nil {
				t.Fatal(err)
			}
			if !slices.EqualFunc(before, seen, bytes.Equal) {
				t.Error("the keys of a reader have moved")
			}
			var got []byte
			for _, key := range keyring.GetKeys() {
				got = append(got, key[0])
			}
			if got[0] != tt.to[0] {
				t.Errorf("%c encrypts", got[0])
			}
			want := []byte(tt.to)
			slices.Sort(want)
			slices.Sort(got)
			if !bytes.Equal(got, want) {
				t.Errorf("keys %s, want %s", got, want)
			}
		})
	}
}

// memberlist iterates over the keys while they change. It must never see a key twice or half-written.
func TestApplyKeysWithReaders(t *testing.T) {
	keyRings := []KeyRing{keyRingOf(1, 1, 2, 3, 4), keyRingOf(2, 1, 4), keyRingOf(3, 4, 2), keyRingOf(4, 2, 1, 3)}
	keyring, err := newKeyring(keyRings[0])
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	var duplicates atomic.Int64
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for {
				seen := map[byte]bool{}
				for _, key := range keyring.GetKeys() {
					if seen[key[0]] {
						duplicates.Add(1)
					}
					seen[key[0]] = true
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	for i := range 20000 {
		if err := applyKeys(keyring, keyRings[i%len(keyRings)].Keys); err != nil {
			t.Error(err)
			break
		}
	}
	close(done)
	readers.Wait()
	if n := duplicates.Load(); n > 0 {
		t.Errorf("a reader saw a key twice, %d times", n)
	}
}
