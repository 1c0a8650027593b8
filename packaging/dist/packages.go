package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// buildNfpm compiles nfpm from the module that names its version, with the flags of weir's build, so that both share what is compiled.
func (b *builder) buildNfpm() error {
	_, err := b.goCommand("build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-w",
		"-modfile=tools/nfpm/go.mod", "-o", b.nfpm(), "github.com/goreleaser/nfpm/v2/cmd/nfpm")
	return err
}

func (b *builder) nfpm() string { return filepath.Join(filepath.Dir(b.host), "nfpm") }

// packageAs writes a .deb or .rpm as packaging/nfpm.yaml says.
func (t tree) packageAs(nfpm, format string) error {
	out, err := filepath.Abs(t.out)
	if err != nil {
		return err
	}
	cmd := exec.Command(nfpm, "package", "--config", "packaging/nfpm.yaml", "--packager", format, "--target", out+"/")
	cmd.Dir = t.dir
	cmd.Env = append(os.Environ(), "ARCH="+t.arch, "VERSION="+t.pkg, fmt.Sprintf("SOURCE_DATE_EPOCH=%d", t.time.Unix()))
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nfpm: %w\n%s", err, bytes.TrimSpace(said))
	}
	return nil
}
