//go:build system && !race

package clustertest

import (
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"sync/atomic"
)

const intactData = "data arrives unchanged"

// checksumCommand begins a word that a stand-in sends back with its checksum.
const checksumCommand = "CHECKSUM"

func withChecksum(word string) string {
	return fmt.Sprintf("+%08x %s\r\n", crc32.ChecksumIEEE([]byte(word)), word)
}

// addChecksums makes each request to the app move up to three segments in both directions, and verifies them.
func addChecksums(c *tier) {
	var requests atomic.Uint64
	c.app.protocol.who = func(s *session) (string, error) {
		r, word := rand.New(rand.NewPCG(requests.Add(1), 0)), []byte(checksumCommand)
		for range r.IntN(4000) {
			word = append(word, byte('A'+r.IntN(26)))
		}
		if _, err := io.WriteString(s, string(word)+"\r\nCLIENT INFO\r\n"); err != nil {
			return "", err
		}
		got, err := s.r.ReadString('\n')
		if err != nil {
			return "", err
		}
		if want := withChecksum(string(word)); got != want {
			c.violate(intactData, "%s got %.40q (%d bytes), want %.40q (%d)", s.LocalAddr(), got, len(got), want, len(want))
		}
		return readRedisAddress(s)
	}
}
