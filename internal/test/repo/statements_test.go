package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"testing"
)

// TestPlainStatements keeps to one action per statement, in tests too.
func TestPlainStatements(t *testing.T) {
	for _, p := range packages(t) {
		names, _ := filepath.Glob(filepath.Join(p.path(), "*.go")) // the pattern is valid
		for _, name := range names {
			set := token.NewFileSet()
			file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(file) {
				if advice := denseStatement(n); advice != "" {
					t.Errorf("%v: %s", set.Position(n.Pos()), advice)
				}
			}
		}
	}
}

func TestDenseStatement(t *testing.T) {
	for code, want := range map[string]bool{
		"if f(); ok {}":             true,
		"if a.b = 1; a.c {}":        true,
		"if a := f(); b {}":         true,
		"if a, b = 1, f(); b {}":    true,
		"switch f(); {}":            true,
		"_ = a || b && c":           true,
		"if v, ok := m[k]; ok {}":   false,
		"if a.n++; a.n > limit {}":  false,
		"_ = (a && b) || (c && !d)": false,
	} {
		f, err := parser.ParseExpr("func() {" + code + "}")
		if err != nil {
			t.Fatal(err)
		}
		got := false
		for n := range ast.Preorder(f) {
			got = got || denseStatement(n) != ""
		}
		if got != want {
			t.Errorf("%s: dense = %t, want %t", code, got, want)
		}
	}
}

// denseStatement returns advice if a node does too much at once.
func denseStatement(node ast.Node) string {
	switch n := node.(type) {
	case *ast.IfStmt:
		if n.Init != nil && !testsResult(n.Cond, n.Init) {
			return "move the statement that the condition does not test before the if"
		}
	case *ast.SwitchStmt:
		if assign, ok := n.Init.(*ast.AssignStmt); n.Init != nil && (!ok || assign.Tok != token.DEFINE) {
			return "move the statement before the switch"
		}
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			return "put parentheses around && within ||"
		}
	}
	return ""
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

// testsResult reports whether a condition uses what a statement declares, or each value that it assigns.
func testsResult(condition ast.Expr, statement ast.Stmt) bool {
	used := make(map[string]bool)
	for n := range ast.Preorder(condition) {
		if e, ok := n.(ast.Expr); ok {
			used[types.ExprString(e)] = true
		}
	}
	switch s := statement.(type) {
	case *ast.IncDecStmt:
		return used[types.ExprString(s.X)]
	case *ast.AssignStmt:
		tested := 0
		for _, target := range s.Lhs {
			if used[types.ExprString(target)] {
				tested++
			}
		}
		return tested >= len(s.Rhs) || (tested > 0 && s.Tok == token.DEFINE)
	}
	return false
}
