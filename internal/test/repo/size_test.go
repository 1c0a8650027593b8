package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sourcePackage holds the types of a package, without its tests.
type sourcePackage struct {
	structs  map[string]*ast.StructType
	declared map[string]int // number of methods by receiver
}

// readSources parses all packages of the product, by directory.
func readSources(t *testing.T) map[string]*sourcePackage {
	t.Helper()
	all := make(map[string]*sourcePackage)
	for _, listed := range packages(t) {
		dir := listed.path()
		if anyMatches([]string{"bench/...", "internal/released/...", "internal/test/..."}, dir) {
			continue
		}
		p := &sourcePackage{structs: make(map[string]*ast.StructType), declared: make(map[string]int)}
		all[dir] = p
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if !strings.HasSuffix(name, "_test.go") {
				p.add(t, name)
			}
		}
	}
	return all
}

func (p *sourcePackage) add(t *testing.T, name string) {
	t.Helper()
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil {
				p.declared[typeName(n.Recv.List[0].Type)]++
			}
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok {
				p.structs[n.Name.Name] = s
			}
		}
	}
}

// typeName returns the name of a type without its pointer and type parameters.
func typeName(e ast.Expr) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(e), "*"), "[")
	return name
}

// members returns the fields and the number of methods of a type, including those of types in the same package that it
// embeds.
func (p *sourcePackage) members(name string) (fields []string, methods int) {
	methods = p.declared[name]
	if s := p.structs[name]; s != nil {
		for _, f := range s.Fields.List {
			for _, id := range f.Names {
				fields = append(fields, id.Name)
			}
			if len(f.Names) == 0 {
				more, promoted := p.members(typeName(f.Type))
				fields, methods = append(append(fields, typeName(f.Type)), more...), methods+promoted
			}
		}
	}
	return fields, methods
}

// TestSizes keeps types small enough to be read alone. If it fails, split the type.
func TestSizes(t *testing.T) {
	all := readSources(t)
	atMost := func(what string, got, limit int) {
		t.Helper()
		if got == 0 || got > limit {
			t.Errorf("%s: %d, want 1 to %d", what, got, limit)
		}
	}
	fields, methods := all["server"].members("Server")
	atMost("fields of server.Server", len(fields), 20)
	atMost("methods of server.Server", methods, 40)
	if slices.ContainsFunc(fields, func(name string) bool { return strings.Contains(name, ".") }) {
		t.Error("server.Server embeds a type of another package")
	}
	for dir, p := range all {
		for name := range p.declared {
			_, methods := p.members(name)
			atMost("methods of "+dir+"."+name, methods, 120)
		}
	}
	for _, name := range []string{"Topology", "Pool", "Entrypoint"} {
		fields, _ := all["server/internal/topology"].members(name)
		if len(fields) == 0 || slices.ContainsFunc(fields, ast.IsExported) {
			t.Errorf("topology.%s must have only unexported fields: %v", name, fields)
		}
	}
}
