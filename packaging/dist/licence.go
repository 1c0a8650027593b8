package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// module is a Go module that is part of weir.
type module struct {
	path, version string
	dir           string
	licences      []string // as SPDX names them
	texts         []string // of the files that have to be passed on
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([.-].*)?$`)

// readLicences reads the licences in the module's directory.
func (m *module) readLicences() error {
	entries, err := os.ReadDir(m.dir)
	if err != nil {
		return fmt.Errorf("%s: %w", m.path, err)
	}
	for _, e := range entries {
		// LICENSE.docs covers a module's documentation, which is not part of weir.
		if e.IsDir() || !licenceFile.MatchString(e.Name()) || filepath.Ext(e.Name()) == ".docs" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(m.dir, e.Name()))
		if err != nil {
			return err
		}
		m.texts = append(m.texts, strings.TrimSpace(string(text)))
		for _, match := range licensecheck.Scan(text).Match {
			if !match.IsURL && !slices.Contains(m.licences, match.ID) {
				m.licences = append(m.licences, match.ID)
			}
		}
	}
	if len(m.licences) == 0 {
		return fmt.Errorf("%s has no licence that is known, so it cannot be passed on", m.path)
	}
	return nil
}

// copyright returns weir's licence and those of its modules. Equal texts stand there once.
func copyright(own string, modules []module) string {
	var b strings.Builder
	b.WriteString("weir, https://github.com/weirlb/weir\n\n" + strings.TrimSpace(own) + "\n\n")
	b.WriteString("On Debian systems, the Apache License is in /usr/share/common-licenses/Apache-2.0.\n\n")
	b.WriteString("weir contains these Go modules, each with the licence below its name.\n")
	users := map[string][]string{}
	var texts []string
	for _, m := range modules {
		for _, text := range m.texts {
			if users[text] == nil {
				texts = append(texts, text)
			}
			users[text] = append(users[text], m.path+" "+m.version)
		}
	}
	for _, text := range texts {
		fmt.Fprintf(&b, "\n%s\n%s\n\n%s\n", strings.Repeat("-", 72), strings.Join(users[text], "\n"), text)
	}
	return b.String()
}
