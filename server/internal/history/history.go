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
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/server/internal/packed"
)

const (
	// maxRecords and maxRecordBytes limit the history. The active configuration is always kept.
	maxRecords     = 20
	maxRecordBytes = 32 << 20
	// MaxJSON limits the decoded size of the history or of a snapshot. It allows for base64, which adds a third.
	MaxJSON = 2 * maxRecordBytes
	// historyFormat is the only version of the file that is read.
	historyFormat = 1
)

// History holds the most recent active configurations. Its methods are safe for concurrent use.
type History struct {
	file    string // empty if the history is kept only in memory
	log     *slog.Logger
	readErr error         // why the file could not be read at the start
	writing sync.Mutex    // held while the file is written
	saving  sync.Mutex    // held during Save
	saves   atomic.Uint64 // counts the calls of Save
	saved   uint64        // how many of these calls the file covers; guarded by saving

	mu    sync.Mutex
	state historyState
	files *config.Config // as last loaded from this node's files
	sum   uint64         // the ClusterSum of files
}

// historyState is the content of the file.
type historyState struct {
	Format  int           `json:"format"`
	Records []Record      `json:"records"` // oldest first; the last record is the active configuration
	Ignored *IgnoredFiles `json:"ignored,omitempty"`

	// Earlier releases neither read nor write these fields.
	Revision Revision `json:"revision,omitzero"` // of the last record
	Guessed  bool     `json:"guessed,omitempty"` // see LocalRevision
}

// activeRevision returns Revision, or derives it if an earlier release has written the file.
func (s *historyState) activeRevision() Revision {
	if s.Revision.Time == 0 && s.Ignored != nil {
		return Revision{Time: s.Ignored.Since.At.UnixMilli(), RolledOut: true}
	}
	return s.Revision
}

// last returns the record of the active configuration, which is zero if there is none.
func (s *historyState) last() (r Record) {
	if n := len(s.Records); n > 0 {
		r = s.Records[n-1]
	}
	return r
}

// lastFiles returns the configuration files that were last loaded, or nil if their record is gone.
func (s *historyState) lastFiles() []config.Text {
	for _, r := range slices.Backward(s.Records) {
		if s.Ignored == nil || s.Ignored.Sum == textSum(r.Snapshot.Texts) {
			return r.Snapshot.Texts
		}
	}
	return nil
}

// Record is a configuration that is or was active.
type Record struct {
	admin.ConfigRecord
	Snapshot Snapshot `json:"snapshot"`
}

// IgnoredFiles records that an operator has overridden this node's files with another configuration. The override lasts
// until the files change, even across restarts.
type IgnoredFiles struct {
	Sum   string             `json:"sum"` // the textSum of the files
	Since admin.ConfigRecord `json:"since"`

	// Content is the contentSum of the files, which holds when they get other names. Earlier releases do not write it.
	Content string `json:"content,omitempty"`
}

// covers reports whether these are the overridden files. i may be nil.
func (i *IgnoredFiles) covers(files *config.Config) bool {
	return i != nil && (i.Sum == textSum(files.Texts()) || i.Content == contentSum(files.Texts()))
}

// String explains the override to an operator.
func (i *IgnoredFiles) String() string {
	by := ""
	if i.Since.By != "" {
		by = " by " + i.Since.By
	}
	return fmt.Sprintf("the configuration files have been ignored since the %s%s at %s; "+
		"to use them again, change them or run weir reload --yes", i.Since.Origin, by, i.Since.At.Format(time.RFC3339))
}

// FileName is the name of the history in its directory.
const FileName = "config-history.json.gz"

// Open reads the history. It renames an unusable file, such as one that a later release has written, unless the file
// may hold an override. With an empty file name, the history is kept only in memory.
func Open(file string, log *slog.Logger) *History {
	if file == "" {
		return &History{log: log}
	}
	h := Peek(file)
	h.log = log
	if _, err := os.Stat(h.markerFile()); err != nil && h.readErr != nil {
		h.setAside()
	}
	return h
}

// Peek reads a history that may belong to another instance, only for BelongsTo and PreviousContent.
func Peek(file string) *History {
	h := &History{file: file}
	var s historyState
	data, err := os.ReadFile(file)
	if err == nil {
		err = packed.Unmarshal(data, MaxJSON, &s)
	}
	if err == nil && s.Format != historyFormat {
		err = fmt.Errorf("its format is %d, not %d", s.Format, historyFormat)
	}
	h.readErr = err
	if err == nil {
		h.state = s
	}
	return h
}

// BelongsTo reports whether the history is empty, or was last used with these files: with their content, or with one of
// their names.
func (h *History) BelongsTo(files *config.Config) bool {
	s, _ := h.read()
	if len(s.Records) == 0 || s.Ignored.covers(files) {
		return true
	}
	last := s.lastFiles()
	return contentSum(last) == contentSum(files.Texts()) || slices.ContainsFunc(last, func(old config.Text) bool {
		return slices.ContainsFunc(files.Texts(), func(t config.Text) bool { return t.File == old.File })
	})
}

// Inherit fills an empty history from another file, if that history overrides these files. Call it before any other method.
func (h *History) Inherit(file string, files *config.Config) {
	if len(h.state.Records) > 0 {
		return
	}
	if other := Peek(file); other.state.Ignored.covers(files) {
		h.state = other.state
	}
}

// hasDirectory reports whether the directory of the file exists. Many users run weir without a writable state directory,
// which is an error only once there is an override to store.
func (h *History) hasDirectory() bool {
	_, err := os.Stat(filepath.Dir(h.file))
	return err == nil
}

// setAside renames the file that could not be read.
func (h *History) setAside() {
	if !errors.Is(h.readErr, fs.ErrNotExist) && h.hasDirectory() {
		aside, err := statefile.SetAside(h.file, time.Now())
		h.log.Error("cannot read the history of configurations; starting a new one",
			"file", h.file, "renamed", aside, "error", errors.Join(h.readErr, err))
	}
	h.readErr = nil
}

// read returns a copy of the state and this node's files. The records are never modified in place.
func (h *History) read() (*historyState, *config.Config) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.state
	return &s, h.files
}

// Revision returns how recent the active configuration is.
func (h *History) Revision() LocalRevision {
	h.mu.Lock()
	defer h.mu.Unlock()
	empty := h.files != nil && servesNothing(h.files)
	return LocalRevision{RevisionRecord{h.state.activeRevision(), h.sum}, h.state.Guessed, empty}
}

// Active returns the last record and its revision. Both are zero if the history is empty.
func (h *History) Active() (Record, Revision) {
	s, _ := h.read()
	return s.last(), s.activeRevision()
}

// LocalFiles returns the configuration that was last loaded from this node's files, or nil during the start.
func (h *History) LocalFiles() *config.Config {
	_, files := h.read()
	return files
}

// OverrideOf returns the configuration with which an operator has overridden these files, or nil if there is none.
func (h *History) OverrideOf(files *config.Config) (*IgnoredFiles, Snapshot) {
	if s, _ := h.read(); len(s.Records) > 0 && s.Ignored.covers(files) {
		return s.Ignored, s.last().Snapshot
	}
	return nil, Snapshot{}
}

// IgnoredReason explains why the files are ignored. It returns "" if they are active.
func (h *History) IgnoredReason() string {
	if s, _ := h.read(); s.Ignored != nil {
		return s.Ignored.String()
	}
	return ""
}

// Entry describes a configuration that has become active permanently.
type Entry struct {
	Record   admin.ConfigRecord
	Snapshot Snapshot
	Files    *config.Config // as loaded from this node's files; nil if the configuration came from elsewhere
	Ignored  *IgnoredFiles  // set if the files were loaded, but an operator has overridden them
	Revision *Revision      // set if the configuration was rolled out to all nodes
}

// Record adds an entry, which Save then writes to disk. peers has the revisions of the other nodes.
func (h *History) Record(e Entry, peers map[string]RevisionRecord) {
	if e.Files != nil {
		h.setFiles(e.Files)
	}
	if e.Ignored != nil { // the history already has the record
		h.log.Warn("configuration files are ignored", "why", e.Ignored.String())
		return
	}
	h.updateHash(e)
	switch last, revision := h.Active(); {
	case e.Revision != nil:
		h.setRevision(*e.Revision, false)
	case last.Hash == e.Record.Hash:
	case e.Record.Origin == "start":
		h.setRevision(Revision{Time: modifiedAt(e.Snapshot.Texts)}, last.Hash == "")
	case e.Files != nil:
		h.setRevision(Revision{Time: nextRevisionTime(revision, peers, time.Now())}, false)
	}
	local := h.LocalFiles()
	h.add(e.Record, e.Snapshot, e.Files == nil && local != nil && Hash(local) != e.Record.Hash)
	if reason := h.IgnoredReason(); reason != "" {
		h.log.Warn("configuration files are ignored", "why", reason)
	}
}

func (h *History) setFiles(cfg *config.Config) {
	var sum uint64
	if cfg.Cluster != nil {
		sum = ClusterSum(cfg)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.files, h.sum = cfg, sum
}

func (h *History) setRevision(r Revision, guessed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.state.Revision, h.state.Guessed = r, guessed
}

// add appends a record unless it repeats the last one, and drops the oldest records that exceed the limits.
func (h *History) add(r admin.ConfigRecord, snapshot Snapshot, overridesFiles bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &h.state
	r.Number = s.last().Number
	if s.last().Hash != r.Hash {
		r.Number++
		s.Records = append(slices.Clip(s.Records), Record{r, snapshot})
	}
	s.Ignored = nil
	if overridesFiles {
		s.Ignored = &IgnoredFiles{Sum: textSum(h.files.Texts()), Since: r, Content: contentSum(h.files.Texts())}
	}
	size := 0
	for i, old := range slices.Backward(s.Records) {
		size += old.Snapshot.size()
		if count := len(s.Records) - i; count > 1 && (count > maxRecords || size > maxRecordBytes) {
			s.Records = slices.Clone(s.Records[i+1:])
			break
		}
	}
}

// MarkRolledBack marks the active configuration as rolled back, so that a later rollback does not choose it.
func (h *History) MarkRolledBack() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := len(h.state.Records); n > 0 {
		h.state.Records = slices.Clone(h.state.Records)
		h.state.Records[n-1].TakenBack = true
	}
}

// List returns the records, the newest first.
func (h *History) List() []admin.ConfigRecord {
	s, _ := h.read()
	list := []admin.ConfigRecord{}
	for i, r := range slices.Backward(s.Records) {
		r.InForce = i == len(s.Records)-1
		list = append(list, r.ConfigRecord)
	}
	return list
}

// Find returns the record with a number. Zero means the newest record that differs from the active configuration and
// was not rolled back.
func (h *History) Find(number int) (Record, error) {
	s, _ := h.read()
	for _, r := range slices.Backward(s.Records) {
		if number == r.Number || (number == 0 && !r.TakenBack && r.Hash != s.last().Hash) {
			return r, nil
		}
	}
	if number == 0 {
		return Record{}, fmt.Errorf("%w: the history has no earlier configuration", admin.ErrNoSuch)
	}
	return Record{}, fmt.Errorf("%w: the history has no configuration %d", admin.ErrNoSuch, number)
}

// Save writes the file, and logs a failure. Calls that wait for a slow write share the next write.
func (h *History) Save() {
	call := h.saves.Add(1)
	h.saving.Lock()
	defer h.saving.Unlock()
	if h.file == "" || call <= h.saved {
		return
	}
	h.saved = h.saves.Load()
	if err := h.write(); err != nil && (h.hasDirectory() || h.IgnoredReason() != "") {
		h.log.Error("cannot save the history of configurations; a restart would lose it", "file", h.file, "error", err)
	}
}

// write writes the file and the marker. Only weir's user can read the file, because configurations hold secrets.
func (h *History) write() error {
	h.writing.Lock()
	defer h.writing.Unlock()
	s, _ := h.read()
	s.Format = historyFormat
	data, err := packed.Compress(s.encode)
	if err != nil {
		return err
	}
	if err := statefile.Write(h.file, data); err != nil {
		return err
	}
	if s.Ignored != nil {
		return statefile.Write(h.markerFile(), []byte(s.Ignored.Sum))
	}
	if err := os.Remove(h.markerFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// markerFile exists while an applied or restored configuration overrides the files, and holds their checksum. With
// it, weir notices a lost history. A restart must not silently return to the files, because they may restrict less.
func (h *History) markerFile() string { return filepath.Join(filepath.Dir(h.file), "config-override") }

// ErrNoStateDirectory is the reason why an override cannot be saved if the history is kept only in memory.
var ErrNoStateDirectory = errors.New("the program that embeds weir stores no history: start it with server.Serve")

// CheckLostOverride returns an error if these files were overridden, but the history cannot be read.
func (h *History) CheckLostOverride(files *config.Config) error {
	if h.readErr == nil {
		return nil
	}
	if sum, err := os.ReadFile(h.markerFile()); err == nil && string(sum) == textSum(files.Texts()) {
		return fmt.Errorf("weir config apply or rollback has overridden the configuration files, "+
			"but %s cannot be read: %w; restore that file, or delete %s to start with the configuration files",
			h.file, h.readErr, h.markerFile())
	}
	h.setAside()
	return nil
}

// CheckOverrideSaved saves an override of the files. It returns an error if a new process would not find the override.
func (h *History) CheckOverrideSaved() error {
	switch s, _ := h.read(); {
	case s.Ignored == nil:
		return nil
	case h.file == "":
		return ErrNoStateDirectory
	}
	return h.write()
}

// SaveOverride is like CheckOverrideSaved, but accepts a history in memory, which the result of a rollout reports.
func (h *History) SaveOverride() error {
	if err := h.CheckOverrideSaved(); err != nil && h.file != "" {
		return fmt.Errorf("the configuration is active, but a restart would return to the files, "+
			"because it cannot be saved: %w; free disk space, or set a writable STATE_DIRECTORY", err)
	}
	return nil
}

// PreviousContent implements config.Loader.Previous. It returns the content of a file when it was last loaded.
func (h *History) PreviousContent(file string) []byte {
	s, files := h.read()
	var texts []config.Text
	if files != nil {
		texts = files.Texts()
	} else { // before the first load
		texts = s.lastFiles()
	}
	for _, t := range texts {
		if t.File == file {
			return t.Data
		}
	}
	return nil
}
