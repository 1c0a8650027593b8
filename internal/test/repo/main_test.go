package repo_test

import (
	"log"
	"os"
	"testing"
)

// TestMain runs the tests in the root of the repository, so that their paths are the same as in the manual.
func TestMain(m *testing.M) {
	if err := os.Chdir("../../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
