// Package history keeps the previous configurations, so that they can be rolled back to and sent to other nodes.
package history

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
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/packed"
)

const (
	// maxRecords and maxRecordBytes bound the history. The configuration in force is always kept.
	maxRecords     = 20
	maxRecordBytes = 32 << 20
	// MaxHistoryJSON bounds the file when it is read: texts are in base64, which needs a third more.
	MaxHistoryJSON = 2 * maxRecordBytes
	// historyFormat is the version of the file. Others are not read.
	historyFormat = 1
)

// History is the last configurations that were in force. Its methods are safe for concurrent use.
type History struct {
	file string // empty = only in memory
	log  *slog.Logger
	lost error // why the file could not be read at the start; nil = it could

	mu      sync.Mutex
	state   historyState
	files   *config.Config // as last loaded from this node's files
	sum     uint64         // ClusterSum of files
	pending sync.Mutex     // held while the file is written
}

// historyState is the content of the file.
type historyState struct {
	Format  int           `json:"format"`
	Records []Record      `json:"records"` // oldest first; the last one is in force
	Ignored *IgnoredFiles `json:"ignored,omitempty"`

	// Earlier releases ignore these fields, and do not write them.
	Revision Revision `json:"revision,omitzero"` // of the last record
	Guessed  bool     `json:"guessed,omitempty"` // see ownRevision
}

// activeRevision returns Revision, or derives it if an earlier release has written the file.
func (s *historyState) activeRevision() Revision {
	if s.Revision.Time == 0 && s.Ignored != nil {
		return Revision{Time: s.Ignored.Since.At.UnixMilli(), RolledOut: true}
	}
	return s.Revision
}

// Record is a configuration that was put in force.
type Record struct {
	admin.ConfigRecord
	Snapshot Snapshot `json:"snapshot"`
}

// IgnoredFiles says that this node's files are not in force, because an operator has put another configuration in their place. That
// holds until the files change, even if weir starts again.
type IgnoredFiles struct {
	Sum   string             `json:"sum"` // textSum
	Since admin.ConfigRecord `json:"since"`
}

// String explains it to the operator.
func (i *IgnoredFiles) String() string {
	by := ""
	if i.Since.By != "" {
		by = " by " + i.Since.By
	}
	return fmt.Sprintf("the configuration files are not in force since the %s%s at %s; that ends when they change, or with weir reload --yes",
		i.Since.Origin, by, i.Since.At.Format(time.RFC3339))
}

// File returns where the history is kept: in $STATE_DIRECTORY, which systemd sets, else nowhere.
func File(env func(string) string) string {
	dir, _, _ := strings.Cut(env("STATE_DIRECTORY"), ":")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "config-history.json.gz")
}

// Open reads the history. An unusable file, such as one of a later version, is renamed, unless it may hold the active configuration.
func Open(file string, log *slog.Logger) *History {
	h := &History{file: file, log: log}
	if file == "" {
		return h
	}
	var s historyState
	one, err := os.ReadFile(file)
	if err == nil {
		err = packed.Unmarshal(one, MaxHistoryJSON, &s)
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
func (h *History) setAside() {
	if !errors.Is(h.lost, fs.ErrNotExist) {
		aside, renameErr := statefile.SetAside(h.file, time.Now())
		h.log.Error("cannot read the history of configurations; beginning a new one", "file", h.file, "renamed", aside, "error", errors.Join(h.lost, renameErr))
	}
	h.lost = nil
}

// setFiles notes what this node's files hold.
func (h *History) setFiles(cfg *config.Config) {
	sum := uint64(0)
	if cfg.Cluster != nil {
		sum = ClusterSum(cfg)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.files, h.sum = cfg, sum
}

// Revision returns how recent the active configuration is.
func (h *History) Revision() OwnRevision {
	h.mu.Lock()
	defer h.mu.Unlock()
	return OwnRevision{RevisionRecord{h.state.activeRevision(), h.sum}, h.state.Guessed, h.files != nil && servesNothing(h.files)}
}

func (h *History) setRevision(at Revision, guessed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Revision, h.state.Guessed = at, guessed
}

// Active returns the last record and its revision. Both are zero before the start is complete.
func (h *History) Active() (last Record, at Revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.state.Records); n > 0 {
		last = h.state.Records[n-1]
	}
	return last, h.state.activeRevision()
}

// OwnFiles returns what this node's files held when they were last loaded.
func (h *History) OwnFiles() *config.Config {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.files
}

// InPlaceOf returns the configuration that an operator has put in the place of these files, or nil if the files count.
func (h *History) InPlaceOf(files *config.Config) (*IgnoredFiles, Snapshot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := h.state.Ignored; i != nil && len(h.state.Records) > 0 && i.Sum == textSum(files.Texts()) {
		return i, h.state.Records[len(h.state.Records)-1].Snapshot
	}
	return nil, Snapshot{}
}

// ignored returns why the files are not in force, or nil if they are.
func (h *History) ignored() *IgnoredFiles {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Ignored
}

// IgnoredText is ignored as text, empty if the files are in force.
func (h *History) IgnoredText() string {
	if i := h.ignored(); i != nil {
		return i.String()
	}
	return ""
}

// add records a configuration that is now in force. ignores says that it is not that of the files.
func (h *History) add(r admin.ConfigRecord, n Snapshot, ignores bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &h.state
	last := admin.ConfigRecord{}
	if len(s.Records) > 0 {
		last = s.Records[len(s.Records)-1].ConfigRecord
	}
	if last.Hash != r.Hash {
		r.Number = last.Number + 1
		s.Records = append(slices.Clip(s.Records), Record{r, n})
	} else {
		r.Number = last.Number
	}
	s.Ignored = nil
	if ignores && h.files != nil {
		s.Ignored = &IgnoredFiles{textSum(h.files.Texts()), r}
	}
	total := 0
	for i, old := range slices.Backward(s.Records) {
		if total += old.Snapshot.size(); i < len(s.Records)-1 && (len(s.Records)-i > maxRecords || total > maxRecordBytes) {
			s.Records = slices.Clone(s.Records[i+1:])
			break
		}
	}
}

// MarkBad marks the configuration in force as one that an operator has taken back, so that a rollback does not choose it.
func (h *History) MarkBad() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.state.Records); n > 0 {
		h.state.Records = slices.Clone(h.state.Records)
		h.state.Records[n-1].TakenBack = true
	}
}

// List returns the records, the newest first.
func (h *History) List() []admin.ConfigRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := []admin.ConfigRecord{}
	for i, r := range slices.Backward(h.state.Records) {
		r.InForce = i == len(h.state.Records)-1
		list = append(list, r.ConfigRecord)
	}
	return list
}

// Find returns the record of a number, or for 0 the last one before that in force that was not taken back and differs from it.
func (h *History) Find(number int) (Record, error) {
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
		return Record{}, fmt.Errorf("%w: the history has no earlier configuration", admin.ErrNoSuch)
	}
	return Record{}, fmt.Errorf("%w: the history has no configuration %d", admin.ErrNoSuch, number)
}

// Save writes the file, and logs a failure.
func (h *History) Save() {
	if h.file == "" {
		return
	}
	if err := h.write(); err != nil {
		h.log.Error("cannot save the history of configurations; a restart loses it", "file", h.file, "error", err)
	}
}

// write writes the file, which only weir's user can read, because configurations hold secrets.
func (h *History) write() error {
	h.pending.Lock()
	defer h.pending.Unlock()
	h.mu.Lock()
	s := h.state
	h.mu.Unlock()
	s.Format = historyFormat
	if err := packed.WriteFile(h.file, s); err != nil {
		return err
	}
	return h.saveMarker(s.Ignored)
}

// Entry describes a configuration that has become active for good.
type Entry struct {
	Record   admin.ConfigRecord
	Snapshot Snapshot
	Files    *config.Config // as loaded from this node's files; nil if the configuration came from elsewhere
	Ignored  *IgnoredFiles  // set if the files were loaded, but an operator has overridden them
	Revision *Revision      // set if the configuration was rolled out to all nodes
}

// Record adds an entry; Save then writes it to disk. peers has the revisions of the other nodes.
func (h *History) Record(a Entry, peers map[string]RevisionRecord) {
	if a.Files != nil {
		h.setFiles(a.Files)
	}
	if a.Ignored != nil { // the record is there already
		h.log.Warn("configuration files are ignored", "why", a.Ignored.String())
		return
	}
	switch last, _ := h.Active(); {
	case a.Revision != nil:
		h.setRevision(*a.Revision, false)
	case last.Hash == a.Record.Hash:
	case a.Record.Origin == "start":
		h.setRevision(Revision{Time: modifiedAt(a.Snapshot.Texts)}, last.Hash == "")
	case a.Files != nil:
		h.setRevision(Revision{Time: nextRevisionTime(h.Revision().Revision, peers, time.Now())}, false)
	}
	own := h.OwnFiles()
	h.add(a.Record, a.Snapshot, a.Files == nil && own != nil && Hash(own) != a.Record.Hash)
	if i := h.ignored(); i != nil {
		h.log.Warn("configuration files are ignored", "why", i.String())
		if h.file == "" {
			h.log.Warn("a restart will return to the configuration files", "why", ErrNoStateDirectory.Error())
		}
	}
}

// weir apply and weir rollback override the configuration files. A restart must not lose that silently, because the files may restrict less. The
// history records the override. A marker next to it has the checksum of the overridden files, so that weir notices if the history is lost.

var ErrNoStateDirectory = errors.New("weir has no state directory: set STATE_DIRECTORY")

func (h *History) markerFile() string {
	return filepath.Join(filepath.Dir(h.file), "config-override")
}

// saveMarker writes or removes the marker.
func (h *History) saveMarker(ignored *IgnoredFiles) error {
	if ignored != nil {
		return statefile.Write(h.markerFile(), []byte(ignored.Sum))
	}
	if err := os.Remove(h.markerFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// CheckLostOverride returns an error if these files were overridden, and the history no longer says by what.
func (h *History) CheckLostOverride(files *config.Config) error {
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

// CheckOverrideSaved returns an error if the files are overridden, and a new process would start with them nevertheless.
func (h *History) CheckOverrideSaved() error {
	switch {
	case h.ignored() == nil:
		return nil
	case h.file == "":
		return ErrNoStateDirectory
	}
	return h.write()
}

// UnsavedOverride returns an error if the active configuration could not be saved. Without a state directory, the log has a warning.
func (h *History) UnsavedOverride() error {
	if err := h.CheckOverrideSaved(); err != nil && h.file != "" {
		return fmt.Errorf("the configuration is active, but a restart would return to the files, because it cannot be saved: %w", err)
	}
	return nil
}

// PreviousContent implements config.Loader.Previous.
func (h *History) PreviousContent(file string) []byte {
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
