// Command scaled prints a pattern for go test -run that selects the tests which do more work without -short.
//
// It reads the Go files below the working directory, and follows names from each test to testing.Short or to the
// package rapid. It compares names without their types, so it can select too many tests, but needs no list of them.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	tests, err := scaledTests(os.DirFS("."))
	if err != nil {
		log.Fatal("select the scaled tests: ", err)
	}
	fmt.Printf("^(%s)$\n", strings.Join(tests, "|"))
}

// declaration is a top-level function, method or variable.
type declaration struct {
	dir, name string
	inTest    bool // its file is a test
	method    bool
	uses      map[string]bool // identifiers
	selects   map[string]bool // identifiers after a dot
}

var (
	testName      = regexp.MustCompile(`^(Test|Fuzz|Example)`)
	scalingImport = regexp.MustCompile(`^"testing"|/rapid"|/internal/test/`)
)

// scaledTests returns the sorted names of the scaled tests in a tree.
func scaledTests(tree fs.FS) (tests []string, err error) {
	var all []*declaration
	scaled := map[*declaration]bool{}
	err = fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" || entry.Name() == "node_modules":
			return fs.SkipDir
		case path.Ext(file) != ".go":
			return nil
		}
		declared, err := readDeclarations(tree, file, scaled)
		all = append(all, declared...)
		return err
	})
	if err != nil {
		return nil, err
	}
	var queue []*declaration
	for d := range scaled {
		queue = append(queue, d)
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, d := range all {
			if d.dependsOn(queue[0]) && !scaled[d] {
				scaled[d] = true
				queue = append(queue, d)
			}
		}
		if testName.MatchString(queue[0].name) {
			tests = append(tests, queue[0].name)
		}
	}
	if len(tests) == 0 {
		return nil, errors.New("there are none; run this command in the repository's root")
	}
	slices.Sort(tests)
	return slices.Compact(tests), nil
}

func (d *declaration) dependsOn(other *declaration) bool {
	local := d.dir == other.dir
	switch {
	case other.inTest && (!local || !d.inTest):
		return false
	case other.method:
		return (local || d.inTest) && d.selects[other.name]
	case local:
		return d.uses[other.name] || other.name == "init" || other.name == "TestMain"
	}
	return d.uses[path.Base(other.dir)] && d.selects[other.name]
}

// renamesScaling reports whether an import hides a name that the search follows.
func renamesScaling(i *ast.ImportSpec) bool {
	return i.Name != nil && i.Name.Name != "_" && scalingImport.MatchString(i.Path.Value)
}

// readDeclarations returns the declarations of a file, and marks those as scaled that read -short themselves.
func readDeclarations(tree fs.FS, file string, scaled map[*declaration]bool) (declared []*declaration, err error) {
	text, err := fs.ReadFile(tree, file)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(parsed.Imports, renamesScaling) {
		return nil, fmt.Errorf("%s renames testing, rapid or a package of internal/test; use the package's own name", file)
	}
	add := func(name *ast.Ident, node ast.Node, method bool) {
		d := &declaration{
			dir: path.Dir(file), name: name.Name, inTest: strings.HasSuffix(file, "_test.go"), method: method,
			uses: map[string]bool{}, selects: map[string]bool{},
		}
		for n := range ast.Preorder(node) {
			switch n := n.(type) {
			case *ast.Ident:
				d.uses[n.Name] = true
			case *ast.SelectorExpr:
				d.selects[n.Sel.Name] = true
			}
		}
		if (d.uses["testing"] && d.selects["Short"]) || d.uses["rapid"] {
			scaled[d] = true
		}
		declared = append(declared, d)
	}
	for _, decl := range parsed.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			add(decl.Name, decl, decl.Recv != nil)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if values, ok := spec.(*ast.ValueSpec); ok {
					for _, name := range values.Names {
						add(name, values, false)
					}
				}
			}
		}
	}
	return declared, nil
}
