package main

import (
	"bytes"
	"testing"
	"time"
)

// TestLayerIsComplete looks at the bytes, because archive/tar also reads a truncated archive.
func TestLayerIsComplete(t *testing.T) {
	const block = 512
	layer, err := layerOf([]imageFile{{name: "usr/bin/weir", text: []byte("odd")}}, time.Unix(0, 0))
	if err != nil || len(layer)%block != 0 || !bytes.HasSuffix(layer, make([]byte, 2*block)) {
		t.Errorf("got %d bytes and %v, want whole blocks, of which the last two are zero", len(layer), err)
	}
}
