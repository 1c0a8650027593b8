// Command differing-tests prints the arguments of go test that run the tests which do more without the race detector, or only
// there: those in files that one of both builds lacks, and those that use, directly or not, what such a file declares.
// Its arguments are the directories of the packages to look at.
package main

import (
	"fmt"
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	tests, packages := map[string]bool{}, map[string]bool{}
	for _, dir := range os.Args[1:] {
		found, err := differing(dir)
		if err != nil {
			fmt.Fprintln(os.Stderr, "differing-tests:", err)
			os.Exit(1)
		}
		for _, name := range found {
			tests[name], packages[dir] = true, true
		}
	}
	fmt.Printf("-run ^(%s)$ %s\n", strings.Join(slices.Sorted(maps.Keys(tests)), "|"), strings.Join(slices.Sorted(maps.Keys(packages)), " "))
}

// differing returns the tests of a directory that differ.
func differing(dir string) (tests []string, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	differs := map[string]bool{"Raced": true} // of internal/test/weirtest
	uses := map[string][]string{}             // by function, method, constant and variable
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for name, used := range declarations(file) {
			uses[name] = append(uses[name], used...)
			if ofOneBuild(file) {
				differs[name] = true
			}
		}
	}
	for before := 0; before < len(differs); {
		before = len(differs)
		for name, used := range uses {
			if slices.ContainsFunc(used, func(u string) bool { return differs[u] }) {
				differs[name] = true
			}
		}
	}
	for name := range differs {
		if strings.HasPrefix(name, "Test") {
			tests = append(tests, name)
		}
	}
	return tests, nil
}

// ofOneBuild reports whether a file's build constraint depends on the race detector.
func ofOneBuild(file *ast.File) bool {
	for _, group := range file.Comments {
		for _, line := range group.List {
			if expr, err := constraint.Parse(line.Text); err == nil && line.Pos() < file.Package {
				with := func(race bool) bool { return expr.Eval(func(tag string) bool { return tag != "race" || race }) }
				return with(true) != with(false)
			}
		}
	}
	return false
}

// declarations returns the top-level names of a file, each with the identifiers in its declaration.
func declarations(file *ast.File) map[string][]string {
	all := map[string][]string{}
	add := func(name string, node ast.Node) {
		all[name] = append(all[name], "") // has an entry, even if it uses nothing
		ast.Inspect(node, func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok && id.Name != name {
				all[name] = append(all[name], id.Name)
			}
			return true
		})
	}
	for _, d := range file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			add(d.Name.Name, d)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok {
					for _, name := range v.Names {
						add(name.Name, v)
					}
				}
			}
		}
	}
	return all
}
