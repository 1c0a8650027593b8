package load

import (
	"flag"
	"os"
)

// Property tests use a fixed seed unless RAPID_SEED or -rapid.seed sets another. The seed 0 selects a random one.
func init() {
	if os.Getenv("RAPID_SEED") != "" {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err)
	}
}
