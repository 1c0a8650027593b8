package primaries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/plan"
)

const (
	maxPrimariesFile    = 16 << 20 // bytes
	primariesRetryDelay = time.Second
)

// primariesFile stores the records of primaries. Without a path it stores nothing.
type primariesFile struct {
	path string
	log  *slog.Logger
}

// Path returns the path of the file: next to the cluster's state file, otherwise in stateDir, otherwise "".
func Path(c *plan.Cluster, stateDir string) string {
	switch {
	case c != nil:
		return strings.TrimSuffix(c.StateFile, ".json") + ".primaries.json"
	case stateDir != "":
		return filepath.Join(stateDir, "primaries.json")
	}
	return ""
}

// Read returns the entries in a file. It renames an unusable file.
func Read(path string, log *slog.Logger) Entries {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	var saved document
	if err == nil {
		defer file.Close()
		err = json.NewDecoder(io.LimitReader(file, maxPrimariesFile)).Decode(&saved)
	}
	if err == nil && saved.Format != baseFormat {
		err = fmt.Errorf("its format is %d, not %d", saved.Format, baseFormat)
	}
	if err != nil {
		aside, renameErr := statefile.SetAside(path, time.Now())
		log.Error("cannot read the stored primaries; this node relies on the other nodes and on its checks",
			"file", path, "renamed", aside, "error", errors.Join(err, renameErr))
		return nil
	}
	entries, err := saved.latest()
	if err != nil {
		log.Warn("cannot read the stored identities of the databases; the checks learn them again", "file", path, "error", err)
	}
	return entries
}

func (f primariesFile) write(entries Entries) error {
	if f.path == "" {
		return nil
	}
	text, err := encode(entries)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		return err
	}
	return statefile.Write(f.path, append(text, '\n'))
}

// writeLoop writes what arrives on unsaved, and retries failed writes, until ctx ends.
func (f primariesFile) writeLoop(ctx context.Context, unsaved <-chan Entries, status *writeStatus) {
	var entries Entries
	var retry <-chan time.Time // nil once entries are saved
	for {
		select {
		case entries = <-unsaved:
		case <-retry:
		case <-ctx.Done():
			if len(unsaved) == 0 {
				return
			}
			continue
		}
		err := f.write(entries)
		status.last.Store(&writeResult{f.path, err})
		switch {
		case err == nil && retry != nil:
			f.log.Info("the primaries are stored again", "file", f.path)
		case err != nil && retry == nil:
			f.log.Error("cannot store the primaries, so a restart would forget which servers were replaced; "+
				"free disk space or make the directory writable", "file", f.path, "error", err)
		}
		retry = nil
		if err != nil {
			retry = time.After(primariesRetryDelay)
		}
	}
}
