package config

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Traefik accepts some values in several forms. The functions here convert them to
// the form that the decoder expects, and return anything else unchanged, for the
// decoder to reject.

// isAbsent reports whether the value of a key means that its object is absent.
func isAbsent(f field, n *tree.Node) bool {
	yes, ok := n.Bool()
	return ok && !yes && f.toggle != "" || n.Kind == tree.Null && f.toggle == "null"
}

// isProcessSetting reports whether a key is a process setting. Traefik has no such
// keys, so its alternative forms are not accepted there.
func isProcessSetting(p tree.Path) bool {
	section, _, _ := strings.Cut(p.Shape, ".")
	return slices.Contains(processSections, section)
}
