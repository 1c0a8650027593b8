package config

import (
	"reflect"
	"testing"
)

func TestSimpleServerURLsParseLikeOthers(t *testing.T) {
	for _, scheme := range []string{"http://", "https://", "h2c://", "HTTP://", "unix://", "tcp://", "http:/", ""} {
		for _, host := range []string{
			"10.0.0.1", "shop.example.com", "Shop_1.", "[::1]", "::1", "", "a@b", "a/b", "a?b", "a#b", "a b", "a%41", "1.2.3",
			"10.0.0.1%1", "ä",
		} {
			for _, rest := range []string{"", ":", ":80", ":0", ":080", ":+80", ":65536", ":80/", ":80/a", ":80?a", ":80@b", ":8:0"} {
				written := scheme + host + rest
				got, gotErr := parseServerURL(written)
				want, wantErr := parseAnyServerURL(written)
				if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(gotErr, wantErr) {
					t.Errorf("%q: got %v, %v; want %v, %v", written, got, gotErr, want, wantErr)
				}
			}
		}
	}
}
