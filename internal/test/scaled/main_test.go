package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestSelectionFollowsHelpers(t *testing.T) {
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		"random/random.go": `func Rounds() bool { return testing.Short() }`,
		"a/helper_test.go": `func (s sim) play() { random.Rounds() }; var cases = []func(){sim{}.play}`,
		"a/a_test.go":      `func TestTable() { cases[0]() }; func TestProperty() { rapid.Check() }; func TestPlain() {}`,
		"b/b_test.go":      `func TestSameNameElsewhere() { play() }`,
		"c/c_test.go":      `func init() { size = random.Rounds() }; func TestAfterInit() {}`,
	} {
		tree[name] = &fstest.MapFile{Data: []byte("package p; " + text)}
	}
	got, err := scaledTests(tree)
	if want := []string{"TestAfterInit", "TestProperty", "TestTable"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
}
