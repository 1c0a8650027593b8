package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/go-acme/lego/v5/challenge"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/flavor"
	"github.com/weirlb/weir/internal/spelling"
)

// factory creates a provider from the environment.
type factory func(context.Context) (challenge.Provider, error)

func fromLego[P challenge.Provider](open func() (P, error)) factory {
	return func(context.Context) (challenge.Provider, error) { return open() }
}

// aliases maps the former names of providers to their current names.
var aliases = map[string]string{
	"acme-dns": "acmedns", "azure": "azuredns", "domainnameshop": "domeneshop", "fastdns": "edgedns",
	"rfc2136": "dnsupdate", "webnames": "webnamesru",
}

func currentName(name string) string { return cmp.Or(aliases[name], name) }

// factories returns all providers by their current names. The factory is nil if only the full build has the provider.
func factories() map[string]factory {
	all := maps.Clone(smallProviders)
	maps.Copy(all, largeProviders)
	maps.Copy(all, adaptedProviders)
	return all
}

// CheckProvider returns an error, and how to fix it, unless this binary has the named provider.
func CheckProvider(name string) (hint string, err error) {
	all := factories()
	switch open, known := all[currentName(name)]; {
	case !known && flavor.Slim:
		return flavor.Hint, errors.New(flavor.Omits(fmt.Sprintf("the DNS provider %q", name)))
	case !known:
		hint = "the manual lists the providers of the default and the full build; exec runs your own program"
		for _, other := range slices.Sorted(maps.Keys(all)) {
			if spelling.IsMisspelling(name, other) {
				hint = fmt.Sprintf("did you mean %q?", other)
			}
		}
		return hint, fmt.Errorf("unknown DNS provider %q", name)
	case open == nil:
		return "install the archive weir-full, or build weir with -tags full",
			fmt.Errorf("the DNS provider %q is only in the full build of weir", name)
	}
	return "", nil
}

// environment reads the variables that configure a provider, and records the first error.
type environment struct{ err error }

// get returns the first variable that is set. The content of the file NAME_FILE is the default for NAME.
func (e *environment) get(names ...string) string {
	for _, name := range names {
		if value := os.Getenv(name); value != "" {
			return value
		}
		if value := e.file(name + "_FILE"); value != "" {
			return value
		}
	}
	return ""
}

// file returns the content of the file that a variable names, or "" if the variable is not set.
func (e *environment) file(name string) string {
	if os.Getenv(name) == "" {
		return ""
	}
	text, err := textfile.Read(os.Getenv(name), textfile.MaxSize)
	if err != nil && e.err == nil {
		e.err = fmt.Errorf("%s: %w", name, err)
	}
	return strings.TrimSpace(string(text))
}

// require is like get, but records an error if no variable is set.
func (e *environment) require(names ...string) string {
	value := e.get(names...)
	if value == "" && e.err == nil {
		e.err = fmt.Errorf("the environment variable %s is missing", strings.Join(names, " or "))
	}
	return value
}

// splitList splits a comma-separated list.
func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
