package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Values of the provider tag, which is the allow list for everything that providers define. A provider cannot set a
// key without the tag, and TestProviderKeysAreClassified fails if a provider can reach such a key.
//
// Forbid a key if it starts a program, names a file or socket of this machine, or changes how weir treats the traffic
// of others.
const (
	allowedKey   = "yes"
	pemKey       = "pem"     // allowed with PEM text, but not with a file name
	addressKey   = "address" // allowed with a network address, but not with a Unix socket
	forbiddenKey = "no"
)

// admit reports whether a provider may set the key f to its value, and reports a problem if not. The decoder calls it for every key
// of every provider, after all conversions of Traefik's forms.
func (d *decoder) admit(p tree.Path, f field, e tree.Entry) bool {
	const instead = "define the object in a file, and refer to it as NAME@file"
	switch f.provider {
	case allowedKey:
		return true
	case pemKey:
		isOnePEM := tree.IsPEM(e.Value.Value) && f.typ.Kind() == reflect.String // only lists are split at commas
		if isOnePEM || !slices.ContainsFunc(e.Value.Elements(), func(n *tree.Node) bool { return n.Value != "" && !tree.IsPEM(n.Value) }) {
			return true
		}
		d.report(p, e.Pos, "a provider cannot name files of this machine", "use the PEM text, or "+instead)
	case addressKey:
		if scheme, _, _ := strings.Cut(strings.TrimSpace(e.Value.Value), ":/"); !strings.EqualFold(scheme, "unix") {
			return true
		}
		d.report(p, e.Pos, "a provider cannot name sockets of this machine", instead)
	default:
		d.report(p, e.Pos, "a provider cannot set this key", instead)
	}
	return false
}
