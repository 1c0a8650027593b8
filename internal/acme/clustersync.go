package acme

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"
)

// versions returns the versions of this node's files. Several directories may have a file of the same name; the newest one counts.
func (s *sharing) versions() map[string]string {
	all := make(map[string]string)
	for _, own := range s.all() {
		for name, version := range own.versions(time.Now()) {
			all[name] = max(all[name], version)
		}
	}
	return all
}

// sum returns a checksum of files and their versions, 0 only if there are none.
func (s *sharing) sum() uint64 {
	versions := s.versions()
	if len(versions) == 0 {
		return 0
	}
	sum := fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		_, _ = sum.Write([]byte(name + " " + versions[name] + "\n"))
	}
	return max(sum.Sum64(), 1)
}

// encryptAgain writes files again that the present keys of the cluster do not protect: after a change of the keys, and in a directory that a
// reload has added.
func (s *sharing) encryptAgain() {
	if time.Now().Before(s.encryptAt) {
		return
	}
	id := ""
	if k := s.peers.Keys(); k != nil {
		id = k.ID()
	}
	var errs []error
	for _, own := range s.all() {
		errs = append(errs, own.store.encryptAgain(s.keyID != "" && s.keyID != id))
	}
	if err := errors.Join(errs...); err != nil {
		s.log.Error("cannot encrypt the certificates with the key of the cluster; trying again in a minute", "error", err)
		s.encryptAt = time.Now().Add(time.Minute)
		return
	}
	s.keyID = id
}

// requestAll requests from all nodes what is newer there, and returns the checksum of this node's files. equal reports whether nothing is
// missing.
func (s *sharing) requestAll(ctx context.Context, n Nodes) (mine uint64, equal bool) {
	mine, equal = s.sum(), true
	for _, name := range slices.Sorted(maps.Keys(n.Live)) {
		theirs := n.Live[name].Sum
		if mine == theirs || s.compared[name] == [2]uint64{mine, theirs} {
			continue
		}
		if s.seen[name] != theirs && s.isComplete() {
			s.seen[name], equal = theirs, false
			continue // its news comes by itself, unless some is lost
		}
		if err := s.request(ctx, name); err != nil {
			s.log.Debug("cannot get certificates from another node; trying again", "node", name, "error", err)
			equal = false
			continue
		}
		mine = s.sum()
		s.compared[name] = [2]uint64{mine, theirs}
	}
	return mine, equal
}

// request gets what another node has and this one lacks, piece by piece.
func (s *sharing) request(ctx context.Context, node string) error {
	list, err := s.ask(ctx, node, message{Kind: listFiles})
	if err != nil {
		return err
	}
	s.addAnswers(list.Answers)
	own := s.versions()
	var missing []string
	for _, name := range slices.Sorted(maps.Keys(list.Versions)) {
		if list.Versions[name] > own[name] {
			missing = append(missing, name)
		}
	}
	began, count := time.Now(), len(missing)
	for len(missing) > 0 {
		piece, err := s.ask(ctx, node, message{Kind: getFiles, Names: missing[:min(len(missing), pieceFiles)]})
		if err != nil {
			return err
		}
		s.accept(node, piece.Files)
		missing = missing[min(max(piece.Done, 1), len(missing)):]
	}
	if count > 0 {
		s.log.Info("received certificates and accounts of the cluster", "node", node, "files", count, "took", time.Since(began).Round(time.Millisecond).String())
	}
	return nil
}

// accept saves files of another node, and returns why some could not be saved.
func (s *sharing) accept(node string, files []sharedFile) error {
	directories := s.all()
	if len(directories) == 0 {
		return nil // this node needs none
	}
	changed := false
	var errs []error
	for _, f := range files {
		for _, own := range directoriesFor(directories, f) {
			is, err := own.accept(f)
			if is {
				changed = true
				own.wake.signal() // it may be a name that a client has asked the other node for
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", f.Name, err))
			}
		}
	}
	err := errors.Join(errs...)
	if err != nil {
		s.log.Warn("cannot save certificates of another node", "node", node, "error", err)
	}
	if changed {
		s.publish()
		s.options.Changed()
	}
	return err
}

// directoriesFor returns where a file belongs: to all resolvers of its CA, as any of them may need it, else to the first directory.
func directoriesFor(all map[string]*scheduler, f sharedFile) (some []*scheduler) {
	ca := f.ca()
	names := slices.Sorted(maps.Keys(all))
	for _, dir := range names {
		resolvers, _ := all[dir].config()
		if slices.ContainsFunc(slices.Collect(maps.Values(resolvers)), func(r *Resolver) bool { return r.CA == ca }) {
			some = append(some, all[dir])
		}
	}
	if len(some) == 0 {
		return []*scheduler{all[names[0]]}
	}
	return some
}

// tell sends a saved file to all nodes, and returns when they have saved it. Those that do not confirm that in time request it later.
func (s *sharing) tell(f sharedFile) {
	if _, ok := s.orders(); !ok {
		return
	}
	now, nodes := time.Now(), s.liveNodes()
	s.mu.Lock()
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return now.Before(s.late[node]) })
	s.mu.Unlock()
	m := message{Kind: putFiles, Files: []sharedFile{f}}
	_ = s.askAll(context.Background(), nodes, m, func(node string, err error) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.late[node] = now.Add(time.Minute)
		s.log.Warn("a node has not confirmed that it has saved a certificate; it requests it later", "node", node, "error", err)
		return nil
	})
}

// files returns the first of some files, up to pieceBytes.
func (s *sharing) files(names []string) (m message) {
	size := 0
	for _, name := range names {
		if f, ok := s.newest(name); ok {
			m.Files, size = append(m.Files, f), size+len(f.Text)
		}
		if m.Done++; size >= pieceBytes {
			break
		}
	}
	return m
}

// newest returns a file from the directory that has its newest version.
func (s *sharing) newest(name string) (newest sharedFile, ok bool) {
	for _, own := range s.all() {
		if f, has := own.file(name); has && f.version >= newest.version {
			newest, ok = f, true
		}
	}
	return newest, ok
}

// sharedFile is a certificate or an account as nodes exchange it.
type sharedFile struct {
	Name string          `json:"name"`
	Text json.RawMessage `json:"text"`

	version string // only where it is stored
}

// version orders the states of a certificate on different nodes: a later certificate wins, then a later change.
func (r *Record) version() string { return fmt.Sprintf("%08d %s", r.Issued, stamp(r.Changed)) }

// version orders accounts. Two that were made at the same time differ by their keys.
func (a *account) version() string {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(a.Key + a.URL))
	return fmt.Sprintf("%s %08x", stamp(a.Changed), sum.Sum32())
}

func stamp(t time.Time) string { return t.UTC().Format("20060102T150405.000000000") }

// after returns the time of a change that follows another one, whatever the clock says.
func after(last time.Time) time.Time {
	if now := time.Now(); now.After(last) {
		return now.Round(0)
	}
	return last.Add(time.Nanosecond)
}

// over reports whether nobody needs a record any more, so that nodes neither share nor keep it.
func (r *Record) over(now time.Time) bool {
	if leaf := r.leaf(); leaf != nil {
		return now.Sub(leaf.NotAfter) > keepExpired
	}
	if r.givenUp() {
		return now.Sub(r.Changed) > oneDay
	}
	return now.Sub(r.Changed) > keepExpired
}

// versions returns the version of each file that nodes share, by its name.
func (s *store) versions(now time.Time) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[string]string, len(s.records)+len(s.accounts))
	for id, r := range s.records {
		if !r.over(now) {
			all[id+recordSuffix] = r.version()
		}
	}
	for id, a := range s.accounts {
		all[accountPrefix+id+recordSuffix] = a.version()
	}
	return all
}

// file returns a file as nodes exchange it; ok is false if there is none.
func (s *store) file(name string) (f sharedFile, ok bool) {
	id := strings.TrimSuffix(name, recordSuffix)
	if own, isAccount := strings.CutPrefix(id, accountPrefix); isAccount {
		if a := s.account(own); a != nil {
			text, err := encode(a, a.unknown)
			return sharedFile{name, text, a.version()}, err == nil
		}
	} else if r := s.record(id); r != nil {
		text, err := encode(r, r.unknown)
		return sharedFile{name, text, r.version()}, err == nil
	}
	return f, false
}

// accept saves a file of another node if it is newer than the present one. changed reports whether it was.
func (s *store) accept(f sharedFile) (changed bool, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if strings.HasPrefix(f.Name, accountPrefix) {
		a := new(account)
		if a.unknown, err = decode(f.Text, a); err != nil {
			return false, err
		}
		if accountPrefix+a.id()+recordSuffix != f.Name {
			return false, errors.New("it has the name of another account")
		}
		if old := s.account(a.id()); old != nil && old.version() >= a.version() {
			return false, nil
		}
		return true, s.replaceAccount(a)
	}
	r := new(Record)
	if r.unknown, err = decode(f.Text, r); err != nil {
		return false, err
	}
	if r.id()+recordSuffix != f.Name {
		return false, errors.New("it has the name of another certificate")
	}
	if old := s.record(r.id()); old != nil && old.version() >= r.version() || r.over(time.Now()) {
		return false, nil
	}
	return true, s.replace(r)
}

// ca returns the CA that a file belongs to, "" if that cannot be read.
func (f sharedFile) ca() string {
	var v struct {
		CA string `json:"ca"`
	}
	_ = json.Unmarshal(f.Text, &v) // accept reports invalid files
	return v.CA
}
