package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestFind creates a tree of files, and of symbolic links where an entry has an arrow,
// and checks which files are found at its paths.
func TestFind(t *testing.T) {
	tests := []struct {
		name  string
		tree  []string
		paths []string
		want  []string
	}{
		{"by name, directories among the files", []string{"b.yaml", "c/1.toml", "c/d/2.json", "a/z.yml", "e.yaml"}, []string{"."},
			[]string{"a/z.yml", "b.yaml", "c/1.toml", "c/d/2.json", "e.yaml"}},
		{"hidden files and other extensions", []string{"a.yaml", ".b.yaml", ".git/c.yaml", "sub/.d.yaml", "sub/#e.yaml#", "sub/f.yaml~", "README.md", "sub.yaml/g.yaml"}, []string{"."},
			[]string{"a.yaml", "sub.yaml/g.yaml"}},
		{"a mount of Kubernetes", []string{"..2026_01/a.yaml", "..2026_01/sub/b.yaml", "..data->..2026_01", "a.yaml->..data/a.yaml", "sub->..data/sub"}, []string{"."},
			[]string{"a.yaml", "sub/b.yaml"}},
		{"links that form a loop", []string{"a.yaml", "sub/b.yaml", "sub/up->..", "self->.", "loop->loop", "x->y", "y->x"}, []string{"."},
			[]string{"a.yaml", "sub/b.yaml"}},
		{"one file by several names", []string{"a.yaml", "b.yaml->a.yaml", "c->sub", "sub/d.yaml"}, []string{"."},
			[]string{"a.yaml", "c/d.yaml"}},
		{"a directory and one inside it", []string{"a.yaml", "sub/b.yaml"}, []string{".", "sub"}, []string{"a.yaml", "sub/b.yaml"}},
		{"the inner one first", []string{"sub/b.yaml"}, []string{"sub", "."}, []string{"sub/b.yaml"}},
		{"a directory and a file inside it", []string{"a.yaml", "sub/b.yaml"}, []string{".", "sub/b.yaml"}, []string{"a.yaml", "sub/b.yaml"}},
		{"a hidden directory that is named", []string{".conf/a.yaml"}, []string{".conf"}, []string{".conf/a.yaml"}},
		{"a broken link is a read error", []string{"a.yaml->gone", "b->gone"}, []string{"."}, []string{"a.yaml"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			grow(t, tt.tree)
			found := findFiles(tt.paths)
			if diff := cmp.Diff(tt.want, found.Files); diff != "" || len(found.Problems) > 0 {
				t.Errorf("files (-want +got):\n%s%v", diff, found.Problems)
			}
		})
	}
}

// grow creates the files and symbolic links of a tree in the working directory.
func grow(t *testing.T, tree []string) {
	t.Helper()
	for _, name := range tree {
		if from, to, ok := strings.Cut(name, "->"); ok {
			if err := os.MkdirAll(filepath.Dir(from), 0o755); err != nil {
				t.Fatal(err)
			}
			link(t, ".", to, from)
			continue
		}
		write(t, ".", name, "tls: {}\n")
	}
}

func TestFindHasBounds(t *testing.T) {
	t.Chdir(t.TempDir())
	deep := strings.Repeat("d/", maxLevels)
	grow(t, []string{"deep/" + deep + "a.yaml", "deep/b.yaml"})
	for i := range maxDirectories {
		if err := os.MkdirAll(fmt.Sprintf("wide/%d", i), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	tests := []struct{ dir, want string }{
		{"deep", "deep/" + strings.TrimSuffix(deep, "/") + ": more than 16 nested directories"},
		{"wide", "wide/999: more than 1000 directories (check for a symbolic link that points outside the configuration)"},
	}
	for _, tt := range tests {
		if got := findFiles([]string{tt.dir}).Problems.Error(); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.dir, got, tt.want)
		}
	}
}

func TestAPipeIsAFile(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if _, err := w.WriteString(documentWithLimit(3)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(fmt.Sprintf("/dev/fd/%d", r.Fd()))
	if err != nil || cfg.EntryPoints["web"].MaxConnections != 3 {
		t.Errorf("%+v, %v", cfg, err)
	}
}
