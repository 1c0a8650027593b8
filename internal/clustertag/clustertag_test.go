package clustertag

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"testing"
)

func TestTagsDiffer(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "clustertag.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, group := range file.Decls {
		names := make(map[byte]string)
		for _, spec := range group.(*ast.GenDecl).Specs {
			name := spec.(*ast.ValueSpec).Names[0].Name
			tag, err := strconv.Unquote(spec.(*ast.ValueSpec).Values[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if other, taken := names[tag[0]]; taken {
				t.Errorf("%s and %s both begin with %q", other, name, tag[0])
			}
			names[tag[0]] = name
		}
	}
}
