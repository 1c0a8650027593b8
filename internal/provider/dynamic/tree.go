package dynamic

import (
	"maps"
	"strings"
)

// Tree is a map whose keys a user wrote: in labels, a store, a document or a custom resource. Its values are strings,
// lists ([]any) and further maps. A nil Tree is empty.
type Tree map[string]any

// AsTree returns value as a Tree that shares its entries, or nil if value is not a map.
func AsTree(value any) Tree {
	if m, ok := value.(map[string]any); ok {
		return m
	}
	t, _ := value.(Tree)
	return t
}

// Plain returns t with the type that package config expects. Unlike [Encode], it converts nothing inside t.
func (t Tree) Plain() map[string]any { return t }

// Text returns the string at key, or "".
func (t Tree) Text(key string) string {
	text, _ := t[key].(string)
	return text
}

// Child returns the map at key, or nil.
func (t Tree) Child(key string) Tree { return AsTree(t[key]) }

// Children returns the elements of the list at key, with nil for each one that is not a map. Any other value counts as
// a list of one element.
func (t Tree) Children(key string) (all []Tree) {
	list, ok := t[key].([]any)
	if !ok && t[key] != nil {
		list = []any{t[key]}
	}
	for _, value := range list {
		all = append(all, AsTree(value))
	}
	return all
}

// Pick returns a new Tree with those of the keys whose values are non-empty strings.
func (t Tree) Pick(keys ...string) Tree {
	picked := make(Tree)
	for _, key := range keys {
		if t.Text(key) != "" {
			picked[key] = t[key]
		}
	}
	return picked
}

// GetFold returns the value of key without regard to case, or nil.
func (t Tree) GetFold(key string) any {
	for k, value := range t {
		if strings.EqualFold(k, key) {
			return value
		}
	}
	return nil
}

// DeleteFold deletes key without regard to case.
func (t Tree) DeleteFold(key string) {
	maps.DeleteFunc(t, func(k string, _ any) bool { return strings.EqualFold(k, key) })
}

// Take removes key and returns its value if that has the type T. A value of another type stays, so that package config
// rejects it: ignoring it could lift a restriction.
func Take[T any](t Tree, key string) T {
	value, ok := t[key].(T)
	if ok {
		delete(t, key)
	}
	return value
}
