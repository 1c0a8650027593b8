package server

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

const (
	// maxRecords and maxRecordBytes bound the history. The configuration in force is always kept.
	maxRecords     = 20
	maxRecordBytes = 32 << 20
	// maxHistoryJSON bounds the file when it is read: texts are in base64, which needs a third more.
	maxHistoryJSON = 2 * maxRecordBytes
	// historyFormat is the version of the file. Others are not read.
	historyFormat = 1
)

// configHistory is the last configurations that were in force. Its methods are safe for concurrent use.
type configHistory struct {
	file string // empty = only in memory
	log  *slog.Logger
	lost error // why the file could not be read at the start; nil = it could

	mu      sync.Mutex
	state   historyState
	files   *config.Config // as last loaded from this node's files
	sum     uint64         // clusterConfigSum of files
	pending sync.Mutex     // held while the file is written
}

// historyState is the content of the file.
type historyState struct {
	Format  int            `json:"format"`
	Records []configRecord `json:"records"` // oldest first; the last one is in force
	Ignored *ignoredFiles  `json:"ignored,omitempty"`

	// Earlier releases ignore these fields, and do not write them.
	Revision revision `json:"revision,omitzero"` // of the last record
	Guessed  bool     `json:"guessed,omitempty"` // see ownRevision
}

// activeRevision returns Revision, or derives it if an earlier release has written the file.
func (s *historyState) activeRevision() revision {
	if s.Revision.Time == 0 && s.Ignored != nil {
		return revision{Time: s.Ignored.Since.At.UnixMilli(), RolledOut: true}
	}
	return s.Revision
}

// configRecord is a configuration that was put in force.
type configRecord struct {
	admin.ConfigRecord
	Snapshot snapshot `json:"snapshot"`
}

// ignoredFiles says that this node's files are not in force, because an operator has put another configuration in their place. That
// holds until the files change, even if weir starts again.
type ignoredFiles struct {
	Sum   string             `json:"sum"` // textSum
	Since admin.ConfigRecord `json:"since"`
}

// String explains it to the operator.
func (i *ignoredFiles) String() string {
	by := ""
	if i.Since.By != "" {
		by = " by " + i.Since.By
	}
	return fmt.Sprintf("the configuration files are not in force since the %s%s at %s; that ends when they change, or with weir reload --yes",
		i.Since.Origin, by, i.Since.At.Format(time.RFC3339))
}

// historyFile returns where the history is kept: in $STATE_DIRECTORY, which systemd sets, else nowhere.
func historyFile(env func(string) string) string {
	dir, _, _ := strings.Cut(env("STATE_DIRECTORY"), ":")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "config-history.json.gz")
}

// openHistory reads the history. An unusable file, such as one of a later version, is renamed, unless it may hold the active configuration.
func openHistory(file string, log *slog.Logger) *configHistory {
	h := &configHistory{file: file, log: log}
	if file == "" {
		return h
	}
	var s historyState
	packed, err := os.ReadFile(file)
	if err == nil {
		err = unpack(packed, maxHistoryJSON, &s)
	}
	if err == nil && s.Format != historyFormat {
		err = fmt.Errorf("its format is %d, not %d", s.Format, historyFormat)
	}
	if h.lost = err; err == nil {
		h.state = s
	} else if _, err := os.Stat(h.markerFile()); err != nil {
		h.setAside()
	}
	return h
}

// setAside renames the file that could not be read.
func (h *configHistory) setAside() {
	if !errors.Is(h.lost, fs.ErrNotExist) {
		aside := h.file + ".unusable-" + time.Now().UTC().Format("20060102T150405")
		h.log.Error("cannot read the history of configurations; beginning a new one", "file", h.file, "renamed", aside, "error", errors.Join(h.lost, os.Rename(h.file, aside)))
	}
	h.lost = nil
}

// setFiles notes what this node's files hold.
func (h *configHistory) setFiles(cfg *config.Config) {
	sum := uint64(0)
	if cfg.Cluster != nil {
		sum = clusterConfigSum(cfg)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.files, h.sum = cfg, sum
}

// revision returns how recent the active configuration is.
func (h *configHistory) revision() ownRevision {
	h.mu.Lock()
	defer h.mu.Unlock()
	return ownRevision{revisionRecord{h.state.activeRevision(), h.sum}, h.state.Guessed, h.files != nil && servesNothing(h.files)}
}

func (h *configHistory) setRevision(at revision, guessed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Revision, h.state.Guessed = at, guessed
}

// active returns the last record and its revision. Both are zero before the start is complete.
func (h *configHistory) active() (last configRecord, at revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.state.Records); n > 0 {
		last = h.state.Records[n-1]
	}
	return last, h.state.activeRevision()
}

// ownFiles returns what this node's files held when they were last loaded.
func (h *configHistory) ownFiles() *config.Config {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.files
}

// inPlaceOf returns the configuration that an operator has put in the place of these files, or nil if the files count.
func (h *configHistory) inPlaceOf(files *config.Config) (*ignoredFiles, snapshot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := h.state.Ignored; i != nil && len(h.state.Records) > 0 && i.Sum == textSum(files.Texts()) {
		return i, h.state.Records[len(h.state.Records)-1].Snapshot
	}
	return nil, snapshot{}
}

// ignored returns why the files are not in force, or nil if they are.
func (h *configHistory) ignored() *ignoredFiles {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Ignored
}

// ignoredText is ignored as text, empty if the files are in force.
func (h *configHistory) ignoredText() string {
	if i := h.ignored(); i != nil {
		return i.String()
	}
	return ""
}

// add records a configuration that is now in force. ignores says that it is not that of the files.
func (h *configHistory) add(r admin.ConfigRecord, n snapshot, ignores bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &h.state
	last := admin.ConfigRecord{}
	if len(s.Records) > 0 {
		last = s.Records[len(s.Records)-1].ConfigRecord
	}
	if last.Hash != r.Hash {
		r.Number = last.Number + 1
		s.Records = append(slices.Clip(s.Records), configRecord{r, n})
	} else {
		r.Number = last.Number
	}
	s.Ignored = nil
	if ignores && h.files != nil {
		s.Ignored = &ignoredFiles{textSum(h.files.Texts()), r}
	}
	total := 0
	for i, old := range slices.Backward(s.Records) {
		if total += old.Snapshot.size(); i < len(s.Records)-1 && (len(s.Records)-i > maxRecords || total > maxRecordBytes) {
			s.Records = slices.Clone(s.Records[i+1:])
			break
		}
	}
}

// markBad marks the configuration in force as one that an operator has taken back, so that a rollback does not choose it.
func (h *configHistory) markBad() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.state.Records); n > 0 {
		h.state.Records = slices.Clone(h.state.Records)
		h.state.Records[n-1].TakenBack = true
	}
}

// list returns the records, the newest first.
func (h *configHistory) list() []admin.ConfigRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := []admin.ConfigRecord{}
	for i, r := range slices.Backward(h.state.Records) {
		r.InForce = i == len(h.state.Records)-1
		list = append(list, r.ConfigRecord)
	}
	return list
}

// find returns the record of a number, or for 0 the last one before that in force that was not taken back and differs from it.
func (h *configHistory) find(number int) (configRecord, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.state.Records
	for i, r := range slices.Backward(all) {
		earlier := i < len(all)-1 && !r.TakenBack && r.Hash != all[len(all)-1].Hash
		if number == r.Number || number == 0 && earlier {
			return r, nil
		}
	}
	if number == 0 {
		return configRecord{}, fmt.Errorf("%w: the history has no earlier configuration", admin.ErrNoSuch)
	}
	return configRecord{}, fmt.Errorf("%w: the history has no configuration %d", admin.ErrNoSuch, number)
}

// save writes the file, and logs a failure.
func (h *configHistory) save() {
	if h.file == "" {
		return
	}
	if err := h.write(); err != nil {
		h.log.Error("cannot save the history of configurations; a restart loses it", "file", h.file, "error", err)
	}
}

// write writes the file, which only weir's user can read, because configurations hold secrets.
func (h *configHistory) write() error {
	h.pending.Lock()
	defer h.pending.Unlock()
	h.mu.Lock()
	s := h.state
	h.mu.Unlock()
	s.Format = historyFormat
	if err := writeSecret(h.file, s); err != nil {
		return err
	}
	return h.saveMarker(s.Ignored)
}

// writeSecret replaces a file by a packed value.
func writeSecret(file string, v any) error {
	packed, err := pack(v)
	if err != nil {
		return err
	}
	return replaceFile(file, packed)
}

// replaceFile replaces a file atomically.
func replaceFile(file string, content []byte) error {
	next, err := os.CreateTemp(filepath.Dir(file), ".config-history-*") // mode 0600
	if err != nil {
		return err
	}
	_, err = next.Write(content)
	if err = errors.Join(err, next.Sync(), next.Close()); err == nil {
		err = os.Rename(next.Name(), file)
	}
	if err != nil {
		_ = os.Remove(next.Name())
	}
	return err
}

// remember records that a configuration is in force. Only Run's goroutine calls it.
func (s *Server) remember(l loadResult, c changes) {
	if l.trial {
		return
	}
	h := s.history
	defer s.publishRevision()
	if l.files != nil {
		h.setFiles(l.files)
	}
	if l.ignored != nil {
		s.log.Warn("configuration files are ignored", "why", l.ignored.String())
		s.background.Go(h.save) // the record is there already, but earlier releases wrote no marker
		return
	}
	r := admin.ConfigRecord{
		At: time.Now(), Hash: l.hash, Origin: l.origin, By: l.by, Added: len(c.added), Changed: len(c.changed), Removed: len(c.removed),
	}
	switch last, _ := h.active(); {
	case l.revision != nil:
		h.setRevision(*l.revision, false)
	case last.Hash == l.hash:
	case l.origin == "start":
		h.setRevision(revision{Time: modifiedAt(l.cfg)}, last.Hash == "")
	case l.files != nil:
		h.setRevision(revision{Time: s.nextRollout().Time}, false)
	}
	own := h.ownFiles()
	h.add(r, snapshot{l.cfg.Texts(), l.addresses}, l.files == nil && own != nil && hashOf(own) != l.hash)
	if i := h.ignored(); i != nil {
		s.log.Warn("configuration files are ignored", "why", i.String())
		if h.file == "" {
			s.log.Warn("a restart will return to the configuration files", "why", errNoStateDirectory.Error())
		}
	}
	s.background.Go(h.save)
}
