package exchange

import (
	"testing"

	"github.com/weirlb/weir/l7/head"
)

func FuzzBegun(f *testing.F) {
	f.Add([]byte("5\r\nhello\r\n0\r\n\r\n"))
	f.Add([]byte("5;x=y\r"))
	f.Fuzz(func(t *testing.T, rest []byte) {
		var res head.Head
		for _, framing := range []head.Framing{{Kind: head.Chunked}, {Kind: head.UntilClose}, {Kind: head.Length, Length: 3}} {
			res.Reset()
			if err := res.SetStatus(200, ""); err != nil {
				t.Fatal(err)
			}
			res.SetFraming(framing)
			if got, _ := begun(&res, rest); len(got) > sniffBytes || (framing.Kind == head.Length && len(got) > 3) || (framing.Kind == head.UntilClose && len(got) != min(len(rest), sniffBytes)) {
				t.Errorf("%d bytes of %q", len(got), rest)
			}
		}
	})
}
