package providers

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/packed"
)

const (
	// providersFormat is the version of the file. Others are not read.
	providersFormat = 1
	// maxProvidersJSON bounds the file before it is compressed. 5,000 services have 3 MB.
	maxProvidersJSON = 64 << 20
	// saveInterval is the least time between two writes.
	saveInterval = 10 * time.Second
	// refreshSaved is the longest time between two writes, which keeps the age of a file meaningful after a crash.
	refreshSaved = time.Minute
)

// savedProviders is the content of the file that keeps the last answers of the providers, so that weir can serve them after a restart while a
// provider is away.
type savedProviders struct {
	Format  int           `json:"format"`
	Answers []savedAnswer `json:"answers"`
}

// savedAnswer is the last answer of a provider.
type savedAnswer struct {
	Provider string     `json:"provider"`
	Settings string     `json:"settings"` // checksum of its section in the configuration: with another one, it would find something else
	At       time.Time  `json:"at"`       // when it was last known to be true
	Objects  savedItems `json:"objects"`
}

// savedItems reads numbers as they are written. Providers should have none, but texts.
type savedItems []provider.Item

// UnmarshalJSON implements json.Unmarshaler.
func (i *savedItems) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode((*[]provider.Item)(i))
}

// settingsSum returns the checksum of a provider's settings.
func (p providerPlan) settingsSum() string {
	text, err := json.Marshal(p.config)
	if err != nil {
		return "" // not reached: settings are texts, numbers and lists
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// providersFile returns where the answers are kept: beside the history of configurations, else nowhere.
func (p *Manager) providersFile() string {
	if p.stateDir == "" {
		return ""
	}
	return filepath.Join(p.stateDir, "providers.json.gz")
}

// readProviders reads the file. One that cannot be used, such as one of a later version, is renamed.
func (p *Manager) readProviders(file string) (saved savedProviders) {
	one, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return saved
	}
	if err == nil {
		err = packed.Unmarshal(one, maxProvidersJSON, &saved)
	}
	if err == nil && saved.Format != providersFormat {
		err = fmt.Errorf("its format is %d, not %d", saved.Format, providersFormat)
	}
	if err != nil {
		aside, renameErr := statefile.SetAside(file, time.Now())
		p.log.Error("cannot read what providers had found; waiting for their answers", "file", file, "renamed", aside, "error", errors.Join(err, renameErr))
		return savedProviders{}
	}
	return saved
}

// restoreProviders takes over what the providers of the configuration had found before this process.
func (p *Manager) restoreProviders(plans []providerPlan) {
	file := p.providersFile()
	if file == "" || len(plans) == 0 {
		return
	}
	p.answering.Lock()
	defer p.answering.Unlock()
	for _, a := range p.readProviders(file).Answers {
		i := slices.IndexFunc(plans, func(plan providerPlan) bool { return plan.name == a.Provider && plan.settingsSum() == a.Settings })
		if i < 0 {
			continue
		}
		p.replace(nil, &providerAnswer{
			provider: a.Provider, endpoint: plans[i].endpoint, exact: plans[i].exact, answered: a.At,
			settings: a.Settings, content: newFoundObjects(a.Provider, a.Objects, nil, nil),
		})
	}
}

// keepProviders saves what the providers have found, when it has changed and at the end.
func (p *Manager) keepProviders(ctx context.Context) {
	file := p.providersFile()
	if file == "" {
		return
	}
	var last []*foundObjects
	var savedAt time.Time
	again := time.NewTicker(saveInterval)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			f, replaced := p.found.Load(), p.loop.Phase().Replaced() // the file belongs to the process that serves
			if now := f.contents(); !replaced && (!slices.Equal(now, last) || time.Since(savedAt) >= refreshSaved) {
				last, savedAt = now, time.Now()
				p.saveProviders(file, f)
			}
		case <-ctx.Done():
			if !p.loop.Phase().Replaced() {
				p.saveProviders(file, p.found.Load())
			}
			return
		}
	}
}

// saveProviders writes the file. Only weir's user can read it, because labels hold secrets.
func (p *Manager) saveProviders(file string, f *Results) {
	if file == "" || len(f.contents()) == 0 {
		return
	}
	saved := savedProviders{Format: providersFormat}
	for _, a := range f.answers {
		if a.content == nil {
			continue
		}
		at := a.answered
		if a.err == nil && !a.asked.IsZero() {
			at = time.Now() // a change would have been told
		}
		saved.Answers = append(saved.Answers, savedAnswer{a.provider, a.settings, at, cmp.Or(a.withheld, a.content).items})
	}
	text, err := json.Marshal(saved)
	if err == nil && len(text) > maxProvidersJSON {
		err = errors.Join(fmt.Errorf("%d bytes are more than %d", len(text), maxProvidersJSON), os.RemoveAll(file))
	}
	if err == nil {
		err = packed.WriteFile(file, json.RawMessage(text))
	}
	if err != nil {
		p.log.Error("cannot save what providers have found; a restart without them forgets it", "file", file, "error", err)
	}
}
