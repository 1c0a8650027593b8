package gateway

import (
	"cmp"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// older sorts objects by their age, then by their names. Of objects that contradict each other, the first one wins.
func older(a, b *kubernetes.Base) int {
	x, y := &a.Metadata, &b.Metadata
	return cmp.Or(x.CreationTimestamp.Compare(y.CreationTimestamp), cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Name, y.Name))
}

// byName returns objects by namespace and name.
func byName[T kubernetes.Object](objects []T) map[string]T {
	m := make(map[string]T, len(objects))
	for _, o := range objects {
		m[o.Head().Namespace+"/"+o.Head().Name] = o
	}
	return m
}

// or returns the value of a pointer, or another one for nil.
func or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}
