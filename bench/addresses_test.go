package main

import (
	"testing"
	"time"
)

func TestOutage(t *testing.T) {
	var all []addressRequest
	for i, c := range "..x..xxxx.xx" { // x has failed
		all = append(all, addressRequest{At: time.Unix(0, int64(i)), Failed: c == 'x'})
	}
	if got, want := outageOf(all), (addressOutage{took: 4, failed: 7, requests: 12}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
