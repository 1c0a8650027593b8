package cluster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/weirlb/weir/internal/file/statefile"
)

// readState reads a state file. A missing file gives the zero value.
func readState(path string) (Saved, error) {
	if path == "" {
		return Saved{}, nil
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return Saved{}, nil
	}
	if err != nil {
		return Saved{}, fmt.Errorf("cluster state: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSaved+1))
	if err != nil {
		return Saved{}, fmt.Errorf("cluster state: %w", err)
	}
	saved, err := DecodeSaved(b)
	if err != nil {
		return Saved{}, fmt.Errorf("cluster state %s: %w", path, err)
	}
	return saved, nil
}

// writeState writes a state file, readable only by its owner because it holds keys. A crash leaves the old or the new
// file, never a partial one.
func writeState(path string, saved Saved) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cluster state: %w", err)
		}
	}()
	b, err := saved.Encode()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return statefile.Write(path, b)
}
