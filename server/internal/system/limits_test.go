package system

import (
	"math"
	"testing"
)

func TestConnectionLimit(t *testing.T) {
	tests := []struct {
		name        string
		descriptors uint64
		listeners   int
		want        int
	}{
		{"unknown", 0, 5, 0},
		{"usual", 20000, 12, 9738},
		{"few", 1024, 4, 382},
		{"very few", 16, 10, 1},
		{"fewer than listeners", 100, 200, 1},
		{"unlimited", math.MaxUint64, 1, math.MaxInt32},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := connectionLimit(tt.descriptors, tt.listeners); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}

func TestFirstReservedDescriptor(t *testing.T) {
	for descriptors, want := range map[uint64]int{0: 0, 128: 124, 256: 220, 1024: 832, 20000: 19616, math.MaxUint64: math.MaxInt32} {
		if got := firstReservedDescriptor(descriptors, 2); got != want {
			t.Errorf("of %d descriptors, those from %d are reserved, want %d", descriptors, got, want)
		}
	}
}

func TestUpstreamConnLimit(t *testing.T) {
	tests := []struct {
		name               string
		descriptors        uint64
		listeners, clients int
		want               int
	}{
		{"unknown", 0, 5, 100, 0},
		{"half each", 20000, 12, 9738, 9738},
		{"few clients", 20000, 12, 100, 19376},
		{"many clients", 20000, 12, 19000, 4869},
		{"more clients than descriptors", 20000, 12, 1 << 20, 4869},
		{"fewer than listeners", 100, 200, 1, 1},
		{"unlimited", math.MaxUint64, 1, math.MaxInt32, math.MaxInt32},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := upstreamConnLimit(tt.descriptors, tt.listeners, tt.clients); got != tt.want {
				t.Errorf("got %d, want %d", got, tt.want)
			}
		})
	}
}
