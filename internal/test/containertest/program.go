package containertest

import (
	_ "embed"
	"os/exec"
	"path/filepath"
)

//go:embed program.sh
var programScript string

// Program returns an archive of an image that contains only one program, which is linked statically.
func (h *Host) Program(name, program string) string {
	h.t.Helper()
	file := filepath.Join(h.dir, "program.tar")
	if out, err := exec.Command("sh", "-c", programScript, "sh", file, name, program).CombinedOutput(); err != nil {
		h.t.Fatalf("write an image: %v\n%s", err, out)
	}
	return file
}
