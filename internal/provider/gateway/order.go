package gateway

import (
	"cmp"
	"slices"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// older orders objects by age and then by name. The first object wins a conflict.
func older[T kubernetes.Object](a, b T) int {
	x, y := a.Meta(), b.Meta()
	return cmp.Or(x.CreationTimestamp.Compare(y.CreationTimestamp), cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
}

func oldestFirst[T kubernetes.Object](objects []T) []T {
	return slices.SortedFunc(slices.Values(objects), older)
}

// byName indexes objects by namespace and name.
func byName[T kubernetes.Object](objects []T) map[string]T {
	m := make(map[string]T, len(objects))
	for _, o := range objects {
		m[o.Meta().Key()] = o
	}
	return m
}

// or returns *p, or otherwise if p is nil.
func or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}
