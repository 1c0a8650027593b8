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

// versions returns the version of each of this node's files. If several directories have a file, the newest wins.
func (c *clusterNode) versions() map[string]string {
	all := make(map[string]string)
	for _, s := range c.allSchedulers() {
		for name, version := range s.versions(time.Now()) {
			all[name] = max(all[name], version)
		}
	}
	return all
}

// checksum returns a checksum of the names and versions of this node's files. It is zero only if there are no files.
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

// reencrypt rewrites files that the current key does not protect, after a key rotation or in a newly added directory.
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
		c.log.Error("cannot encrypt the certificates with the key of the cluster; trying again in a minute",
			"error", err)
		c.reencryptAt = time.Now().Add(time.Minute)
		return
	}
	c.keyID = id
}

// pullAll pulls newer files from all nodes, and returns this node's checksum and whether it now has every file.
func (c *clusterNode) pullAll(ctx context.Context, n ClusterView) (mine uint64, upToDate bool) {
	mine, upToDate = c.checksum(), true
	for _, name := range slices.Sorted(maps.Keys(n.Live)) {
		theirs := n.Live[name].Checksum
		if mine == theirs || c.reconciled[name] == [2]uint64{mine, theirs} {
			continue
		}
		if c.lastChecksum[name] != theirs && c.isSynced() {
			c.lastChecksum[name], upToDate = theirs, false
			continue // wait one tick: the change normally arrives as a push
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

// pull fetches, in batches, the files that are newer on another node.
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
		c.log.Info("received certificates and accounts of the cluster", "node", node, "files", count,
			"took", time.Since(start).Round(time.Millisecond).String())
	}
	return nil
}

// accept saves the files received from another node.
func (c *clusterNode) accept(node string, files []sharedFile) error {
	directories := c.allSchedulers()
	if len(directories) == 0 {
		return nil // no resolver is configured
	}
	changed := false
	var errs []error
	for _, f := range files {
		for _, s := range directoriesFor(directories, f) {
			saved, err := s.accept(f)
			if saved {
				changed = true
				s.wake.signal() // the file may be an on-demand name that a client requested from the other node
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
		c.options.OnChange()
	}
	return err
}

// directoriesFor returns every directory with a resolver that may need the file's CA, or else the first directory.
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

// push sends a saved file to all nodes and waits until they have saved it. Nodes that time out pull it later.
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
		c.log.Warn("a node has not confirmed that it has saved a certificate; it requests it later", "node", node,
			"error", err)
		return nil
	})
}

// fileBatch returns the named files, stopping once their size reaches maxBatchBytes.
func (c *clusterNode) fileBatch(names []string) (m message) {
	size := 0
	for _, name := range names {
		if f, ok := c.newestFile(name); ok {
			m.Files, size = append(m.Files, f), size+len(f.Content)
		}
		m.Done++
		if size >= maxBatchBytes {
			break
		}
	}
	return m
}

// newestFile returns the newest version of a file in any directory.
func (c *clusterNode) newestFile(name string) (newest sharedFile, ok bool) {
	for _, s := range c.allSchedulers() {
		if f, has := s.file(name); has && f.version >= newest.version {
			newest, ok = f, true
		}
	}
	return newest, ok
}

// sharedFile is a record or an account as sent between nodes.
type sharedFile struct {
	Name    string          `json:"name"`
	Content json.RawMessage `json:"text"`

	version string // not sent
}

// version returns a string that sorts the states of a record: by certificates issued, then by time of change.
func (r *Record) version() string { return fmt.Sprintf("%08d %s", r.Issued, sortableTime(r.Changed)) }

// version returns a string that sorts the states of an account: by time of change, with the key as a tiebreaker.
func (a *account) version() string {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(a.Key + a.URL))
	return fmt.Sprintf("%s %08x", sortableTime(a.Changed), sum.Sum32())
}

func sortableTime(t time.Time) string { return t.UTC().Format("20060102T150405.000000000") }

// nextTimestamp returns the current time, or a time just after last if the clock is behind.
func nextTimestamp(last time.Time) time.Time {
	if now := time.Now(); now.After(last) {
		return now.Round(0)
	}
	return last.Add(time.Nanosecond)
}

// obsolete reports whether a record is no longer needed. Nodes neither share nor keep obsolete records.
func (r *Record) obsolete(now time.Time) bool {
	if leaf := r.leaf(); leaf != nil {
		return now.Sub(leaf.NotAfter) > retention
	}
	if r.abandoned() {
		return now.Sub(r.Changed) > oneDay
	}
	return now.Sub(r.Changed) > retention
}

// versions returns the version of each shared file, by file name.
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

// accept saves a file from another node if it is newer than the local file, and reports whether it was newer.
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
	if old := s.record(r.id()); (old != nil && old.version() >= r.version()) || r.obsolete(time.Now()) {
		return false, nil
	}
	return true, s.putLocked(r)
}

// ca returns the CA that a file belongs to, or "" if the file is invalid.
func (f sharedFile) ca() string {
	var v struct {
		CA string `json:"ca"`
	}
	_ = json.Unmarshal(f.Content, &v) // accept reports invalid files
	return v.CA
}
