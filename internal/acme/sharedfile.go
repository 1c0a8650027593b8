package acme

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"time"
)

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
