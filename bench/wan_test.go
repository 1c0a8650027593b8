package main

import (
	"strings"
	"testing"
)

func TestWANTable(t *testing.T) {
	rows := wanRows(1e8, []string{"50ms", "1%", "HTTP/2"})
	if len(rows) != len(wanWorks) || len(wanRows(1e8, nil)) != 4*len(wanPaths)*len(wanWorks) {
		t.Fatalf("rows: %v", rows)
	}
	var out strings.Builder
	wanRates{
		{rows[0], "weir"}: {1, 9, 10}, {rows[0], "a"}: {5}, {rows[0], "b"}: {10},
		{rows[1], "weir"}: {4}, {rows[1], "b"}: {2},
		{rows[2], "weir"}: {3},
	}.print(&out, rows, []string{"weir", "a", "b"})
	const want = `| 50ms, 1% loss | HTTP/2 | upload | 9.00 | 5.00 | 10.00 | **0.90** |
| 50ms, 1% loss | HTTP/2 | download | 4.00 | - | 2.00 | 2.00 |
| 50ms, 1% loss | HTTP/2 | page | 3.00 | - | - | - |

1 of 2 rows with a rival are below 0.95.
`
	if !strings.HasSuffix(out.String(), want) {
		t.Error(out.String())
	}
}
