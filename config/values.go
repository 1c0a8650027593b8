package config

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Duration is a length of time in Go's notation ("1m30s", "500ms"). A number
// without a unit is in seconds, as in Traefik. Only a few keys allow negative
// values, for compatibility with Traefik.
type Duration time.Duration

// String returns the duration as it is written in a file: "10m", not "10m0s".
func (d Duration) String() string {
	s := time.Duration(d).String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// Share is a fraction from 0 to 1.
type Share float64

// String returns the share as it is written in a file.
func (s Share) String() string { return strconv.FormatFloat(float64(s), 'f', -1, 64) }

// isSize reports whether a key has a size in bytes, which may have a unit.
func isSize(key string) bool {
	return strings.HasSuffix(key, "Bytes") || strings.HasSuffix(key, "BodySize")
}

// sizeUnits are the units of IEC 80000-13. k, m and g alone are not supported: programs
// disagree on whether they mean 1000 or 1024.
var sizeUnits = map[string]float64{
	"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
}

// parseSize parses a size with its unit, such as "10 MB" or "1.5MiB".
func parseSize(written string) (bytes int64, ok bool) {
	digits := strings.TrimRight(written, "BKMGTibkmgt ")
	unit := strings.ToLower(strings.TrimSpace(written[len(digits):]))
	factor, known := sizeUnits[unit]
	n, err := strconv.ParseFloat(digits, 64)
	if err != nil || !known || n < 0 || n*factor >= math.MaxInt64 || n*factor != math.Trunc(n*factor) {
		return 0, false
	}
	return int64(n * factor), true
}

// StatusRange is a range of HTTP status codes, both ends inclusive, from 100 to 599. In a
// file it is written as "500-504" or "404".
type StatusRange struct{ First, Last int }

// ParseStatusRange parses one status code, or two with a hyphen between.
func ParseStatusRange(written string) (StatusRange, error) {
	first, last, isRange := strings.Cut(written, "-")
	if !isRange {
		last = first
	}
	r := StatusRange{statusOf(first), statusOf(last)}
	if end, err := strconv.Atoi(last); isRange && err == nil && end > 599 {
		r.Last = 599 // ranges such as 400-600 are common in Traefik's configurations
	}
	if r.First == 0 || r.Last < r.First {
		return StatusRange{}, fmt.Errorf("%q is neither a status from 100 to 599 nor a range of them", abbreviated(written))
	}
	return r, nil
}

// statusOf parses a status code; 0 means invalid.
func statusOf(s string) int {
	const digits = 3
	if n, err := strconv.ParseUint(s, 10, 16); err == nil && len(s) == digits && n >= 100 && n <= 599 {
		return int(n)
	}
	return 0
}

// Contains reports whether status is in the range.
func (r StatusRange) Contains(status int) bool { return r.First <= status && status <= r.Last }

// String returns the range as it is written in a file.
func (r StatusRange) String() string {
	if r.First == r.Last {
		return strconv.Itoa(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}
