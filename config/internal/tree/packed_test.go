package tree

import (
	"reflect"
	"testing"
)

func TestUnpackRestoresTree(t *testing.T) {
	root, _ := Parse("a.yaml", manyServices("a.yaml", 200), keepKeys)
	other, _ := Parse("b.yaml", []byte("a: [1, true, ~, {}, []]\nb: é\nb: twice"), keepKeys)
	other.CopyOf, other.Provided = "original", true
	root.Put(Entry{Key: "other", Value: other, Provided: true})
	if !reflect.DeepEqual(root.Pack().Unpack(), root) {
		t.Error("the unpacked tree differs")
	}
	if reflect.TypeFor[Node]().NumField() != 8 || reflect.TypeFor[Entry]().NumField() != 4 {
		t.Error("the fields of Node or Entry have changed: update Packed and this test")
	}
}
