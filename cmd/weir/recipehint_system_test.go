//go:build system

package main

import (
	"strings"
	"testing"
)

// This recipe needs jq.
func TestRecipeForCounters(t *testing.T) {
	address := serve(t, twoServices)
	_, services, _ := weir("services", "cache", "-o", "json", "--admin", address)
	with := func(n string) string { return strings.Replace(services, `"connections": 0`, `"connections": `+n, 1) }
	if got, want := runRecipe(t, "before.json", with("2"), with("7")), "cache tcp: 5 connections\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
