package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/weirlb/weir/config"
)

// weir apply and weir rollback override the configuration files. A restart must not lose that silently, because the files may restrict less. The
// history records the override. A marker next to it has the checksum of the overridden files, so that weir notices if the history is lost.

var errNoStateDirectory = errors.New("weir has no state directory: set STATE_DIRECTORY")

func (h *configHistory) markerFile() string {
	return filepath.Join(filepath.Dir(h.file), "config-override")
}

// saveMarker writes or removes the marker.
func (h *configHistory) saveMarker(ignored *ignoredFiles) error {
	if ignored != nil {
		return replaceFile(h.markerFile(), []byte(ignored.Sum))
	}
	if err := os.Remove(h.markerFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// checkLostOverride returns an error if these files were overridden, and the history no longer says by what.
func (h *configHistory) checkLostOverride(files *config.Config) error {
	if h.lost == nil {
		return nil
	}
	if sum, err := os.ReadFile(h.markerFile()); err == nil && string(sum) == textSum(files.Texts()) {
		return fmt.Errorf("weir apply or weir rollback has overridden the configuration files, but %s cannot be read: %w; restore that file, or delete %s to start with the configuration files",
			h.file, h.lost, h.markerFile())
	}
	h.setAside()
	return nil
}

// checkOverrideSaved returns an error if the files are overridden, and a new process would start with them nevertheless.
func (h *configHistory) checkOverrideSaved() error {
	switch {
	case h.ignored() == nil:
		return nil
	case h.file == "":
		return errNoStateDirectory
	}
	return h.write()
}

// unsavedOverride returns an error if the active configuration could not be saved. Without a state directory, the log has a warning.
func (h *configHistory) unsavedOverride() error {
	if err := h.checkOverrideSaved(); err != nil && h.file != "" {
		return fmt.Errorf("the configuration is active, but a restart would return to the files, because it cannot be saved: %w", err)
	}
	return nil
}

// previousContent implements config.Loader.Previous.
func (h *configHistory) previousContent(file string) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	var texts []config.Text
	if h.files != nil {
		texts = h.files.Texts()
	} else { // before the first load
		for _, r := range h.state.Records {
			if i := h.state.Ignored; i == nil || i.Sum == textSum(r.Snapshot.Texts) {
				texts = r.Snapshot.Texts
			}
		}
	}
	for _, t := range texts {
		if t.File == file {
			return t.Data
		}
	}
	return nil
}
