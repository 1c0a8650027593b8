package released

import (
	"go/types"
	"slices"
	"strings"
)

const module = "github.com/weirlb/weir"

// meantForImport lists the packages whose API may grow. The module's doc.go describes them.
var meantForImport = []string{"admin", "config", "discovery", "server", "sni"}

// Exports returns the sorted names of the packages that are not meant for import, and of everything that they export.
// The names have the forms "l4/flow", "l4/flow.Name" and "l4/flow.Type.Member".
func Exports(packages []*types.Package) []string {
	var names []string
	for _, p := range packages {
		if !isRestricted(p) {
			continue
		}
		names = append(names, shortPath(p))
		for _, name := range p.Scope().Names() {
			names = append(names, exportsOf(shortPath(p), p.Scope().Lookup(name))...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func shortPath(p *types.Package) string { return strings.TrimPrefix(p.Path(), module+"/") }

// isRestricted reports whether a package belongs to weir and is not meant for import.
func isRestricted(p *types.Package) bool {
	return p != nil && strings.HasPrefix(p.Path()+"/", module+"/") && !slices.Contains(meantForImport, shortPath(p))
}

// exportsOf returns the names of an object and its members. It omits members that an alias or an embedded field takes
// from a package whose API may grow.
func exportsOf(parent string, o types.Object) []string {
	if !o.Exported() || !isRestricted(o.Pkg()) {
		return nil
	}
	name := parent + "." + o.Name()
	names := []string{name}
	_, isType := o.(*types.TypeName)
	_, hasUnnamedStruct := o.Type().(*types.Struct)
	if isType || hasUnnamedStruct {
		for _, member := range append(methods(o.Type()), fields(o.Type(), nil)...) {
			names = append(names, exportsOf(name, member)...)
		}
	}
	return names
}

// methods returns the methods of a type, including promoted methods and those with a pointer receiver.
func methods(t types.Type) (all []types.Object) {
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for method := range types.NewMethodSet(t).Methods() {
		all = append(all, method.Obj())
	}
	return all
}

// fields returns the fields of a type, including promoted fields. outer has the structs that embed the type.
func fields(t types.Type, outer []*types.Struct) (all []types.Object) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || slices.Contains(outer, s) {
		return nil
	}
	for f := range s.Fields() {
		all = append(all, f)
		if f.Embedded() {
			all = append(all, fields(f.Type(), append(outer, s))...)
		}
	}
	return all
}
