package acme

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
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
