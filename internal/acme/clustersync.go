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
func (c *clusterNode) versions() map[string]string {
	all := make(map[string]string)
	for _, s := range c.allSchedulers() {
		for name, version := range s.versions(time.Now()) {
			all[name] = max(all[name], version)
		}
	}
	return all
}

// checksum returns a checksum of files and their versions, 0 only if there are none.
func (c *clusterNode) checksum() uint64 {
	versions := c.versions()
	if len(versions) == 0 {
		return 0
	}
	sum := fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		_, _ = sum.Write([]byte(name + " " + versions[name] + "\n"))
	}
	return max(sum.Sum64(), 1)
}

// reencrypt writes files again that the present keys of the cluster do not protect: after a change of the keys, and in a directory that a
// reload has added.
func (c *clusterNode) reencrypt() {
	if time.Now().Before(c.reencryptAt) {
		return
	}
	id := ""
	if k := c.peers.Keys(); k != nil {
		id = k.ID()
	}
	var errs []error
	for _, s := range c.allSchedulers() {
		errs = append(errs, s.store.reencrypt(c.keyID != "" && c.keyID != id))
	}
	if err := errors.Join(errs...); err != nil {
		c.log.Error("cannot encrypt the certificates with the key of the cluster; trying again in a minute", "error", err)
		c.reencryptAt = time.Now().Add(time.Minute)
		return
	}
	c.keyID = id
}

// pullAll requests from all nodes what is newer there, and returns the checksum of this node's files. equal reports whether nothing is
// missing.
func (c *clusterNode) pullAll(ctx context.Context, n Nodes) (mine uint64, upToDate bool) {
	mine, upToDate = c.checksum(), true
	for _, name := range slices.Sorted(maps.Keys(n.Live)) {
		theirs := n.Live[name].Sum
		if mine == theirs || c.reconciled[name] == [2]uint64{mine, theirs} {
			continue
		}
		if c.lastChecksum[name] != theirs && c.isSynced() {
			c.lastChecksum[name], upToDate = theirs, false
			continue // its news comes by itself, unless some is lost
		}
		if err := c.pull(ctx, name); err != nil {
			c.log.Debug("cannot get certificates from another node; trying again", "node", name, "error", err)
			upToDate = false
			continue
		}
		mine = c.checksum()
		c.reconciled[name] = [2]uint64{mine, theirs}
	}
	return mine, upToDate
}

// pull gets what another node has and this one lacks, piece by piece.
func (c *clusterNode) pull(ctx context.Context, node string) error {
	list, err := c.call(ctx, node, message{Kind: listFiles})
	if err != nil {
		return err
	}
	c.addChallenges(list.Challenges)
	local := c.versions()
	var missing []string
	for _, name := range slices.Sorted(maps.Keys(list.Versions)) {
		if list.Versions[name] > local[name] {
			missing = append(missing, name)
		}
	}
	start, count := time.Now(), len(missing)
	for len(missing) > 0 {
		batch, err := c.call(ctx, node, message{Kind: getFiles, Names: missing[:min(len(missing), maxBatchFiles)]})
		if err != nil {
			return err
		}
		c.accept(node, batch.Files)
		missing = missing[min(max(batch.Done, 1), len(missing)):]
	}
	if count > 0 {
		c.log.Info("received certificates and accounts of the cluster", "node", node, "files", count, "took", time.Since(start).Round(time.Millisecond).String())
	}
	return nil
}

// accept saves files of another node, and returns why some could not be saved.
func (c *clusterNode) accept(node string, files []sharedFile) error {
	directories := c.allSchedulers()
	if len(directories) == 0 {
		return nil // this node needs none
	}
	changed := false
	var errs []error
	for _, f := range files {
		for _, s := range directoriesFor(directories, f) {
			saved, err := s.accept(f)
			if saved {
				changed = true
				s.wake.signal() // it may be a name that a client has asked the other node for
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", f.Name, err))
			}
		}
	}
	err := errors.Join(errs...)
	if err != nil {
		c.log.Warn("cannot save certificates of another node", "node", node, "error", err)
	}
	if changed {
		c.updateThumbprints()
		c.options.Changed()
	}
	return err
}

// directoriesFor returns where a file belongs: to all resolvers of its CA, as any of them may need it, else to the first directory.
func directoriesFor(all map[string]*scheduler, f sharedFile) (matching []*scheduler) {
	ca := f.ca()
	names := slices.Sorted(maps.Keys(all))
	for _, dir := range names {
		resolvers, _ := all[dir].config()
		if slices.ContainsFunc(slices.Collect(maps.Values(resolvers)), func(r *Resolver) bool { return r.CA == ca }) {
			matching = append(matching, all[dir])
		}
	}
	if len(matching) == 0 {
		return []*scheduler{all[names[0]]}
	}
	return matching
}

// push sends a saved file to all nodes, and returns when they have saved it. Those that do not confirm that in time request it later.
func (c *clusterNode) push(f sharedFile) {
	if _, ok := c.leadership(); !ok {
		return
	}
	now, nodes := time.Now(), c.liveNodes()
	c.mu.Lock()
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return now.Before(c.skipUntil[node]) })
	c.mu.Unlock()
	m := message{Kind: putFiles, Files: []sharedFile{f}}
	_ = c.callAll(context.Background(), nodes, m, func(node string, err error) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.skipUntil[node] = now.Add(time.Minute)
		c.log.Warn("a node has not confirmed that it has saved a certificate; it requests it later", "node", node, "error", err)
		return nil
	})
}

// fileBatch returns the first of some files, up to maxBatchBytes.
func (c *clusterNode) fileBatch(names []string) (m message) {
	size := 0
	for _, name := range names {
		if f, ok := c.newestFile(name); ok {
			m.Files, size = append(m.Files, f), size+len(f.Content)
		}
		if m.Done++; size >= maxBatchBytes {
			break
		}
	}
	return m
}

// newestFile returns a file from the directory that has its newest version.
func (c *clusterNode) newestFile(name string) (newest sharedFile, ok bool) {
	for _, s := range c.allSchedulers() {
		if f, has := s.file(name); has && f.version >= newest.version {
			newest, ok = f, true
		}
	}
	return newest, ok
}

// sharedFile is a certificate or an account as nodes exchange it.
type sharedFile struct {
	Name    string          `json:"name"`
	Content json.RawMessage `json:"text"`

	version string // only where it is stored
}

// version orders the states of a certificate on different nodes: a later certificate wins, then a later change.
func (r *Record) version() string { return fmt.Sprintf("%08d %s", r.Issued, sortableTime(r.Changed)) }

// version orders accounts. Two that were made at the same time differ by their keys.
func (a *account) version() string {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(a.Key + a.URL))
	return fmt.Sprintf("%s %08x", sortableTime(a.Changed), sum.Sum32())
}

func sortableTime(t time.Time) string { return t.UTC().Format("20060102T150405.000000000") }

// nextTimestamp returns the time of a change that follows another one, whatever the clock says.
func nextTimestamp(last time.Time) time.Time {
	if now := time.Now(); now.After(last) {
		return now.Round(0)
	}
	return last.Add(time.Nanosecond)
}

// obsolete reports whether nobody needs a record any more, so that nodes neither share nor keep it.
func (r *Record) obsolete(now time.Time) bool {
	if leaf := r.leaf(); leaf != nil {
		return now.Sub(leaf.NotAfter) > retention
	}
	if r.abandoned() {
		return now.Sub(r.Changed) > oneDay
	}
	return now.Sub(r.Changed) > retention
}

// versions returns the version of each file that nodes share, by its name.
func (s *store) versions(now time.Time) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make(map[string]string, len(s.records)+len(s.accounts))
	for id, r := range s.records {
		if !r.obsolete(now) {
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
	if rest, isAccount := strings.CutPrefix(id, accountPrefix); isAccount {
		if a := s.account(rest); a != nil {
			data, err := encode(a, a.unknown)
			return sharedFile{name, data, a.version()}, err == nil
		}
	} else if r := s.record(id); r != nil {
		data, err := encode(r, r.unknown)
		return sharedFile{name, data, r.version()}, err == nil
	}
	return f, false
}

// accept saves a file of another node if it is newer than the present one. changed reports whether it was.
func (s *store) accept(f sharedFile) (changed bool, err error) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if strings.HasPrefix(f.Name, accountPrefix) {
		a := new(account)
		if a.unknown, err = decode(f.Content, a); err != nil {
			return false, err
		}
		if accountPrefix+a.id()+recordSuffix != f.Name {
			return false, errors.New("it has the name of another account")
		}
		if old := s.account(a.id()); old != nil && old.version() >= a.version() {
			return false, nil
		}
		return true, s.putAccountLocked(a)
	}
	r := new(Record)
	if r.unknown, err = decode(f.Content, r); err != nil {
		return false, err
	}
	if r.id()+recordSuffix != f.Name {
		return false, errors.New("it has the name of another certificate")
	}
	if old := s.record(r.id()); old != nil && old.version() >= r.version() || r.obsolete(time.Now()) {
		return false, nil
	}
	return true, s.putLocked(r)
}

// ca returns the CA that a file belongs to, "" if that cannot be read.
func (f sharedFile) ca() string {
	var v struct {
		CA string `json:"ca"`
	}
	_ = json.Unmarshal(f.Content, &v) // accept reports invalid files
	return v.CA
}
