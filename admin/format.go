package admin

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

func amount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// since formats the time between two times in whole seconds. It is never negative, even if the clocks of two machines
// differ.
func since(from, to time.Time) string { return duration(max(0, to.Sub(from).Seconds())) }

// shorten shortens text from other nodes and servers for display; the API has the full text.
func shorten(text string) string {
	const maxLen = 80 // characters
	if utf8.RuneCountInString(text) <= maxLen {
		return text
	}
	return string([]rune(text)[:maxLen-1]) + "…"
}

// printable replaces control characters. Errors of health checks, for example, contain data from servers, which could
// control the terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '\ufffd'
	}, s)
}

func duration(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Truncate(time.Second).String()
}

// size formats bytes with a binary unit: 512 B, 1.5 KiB, 20 GiB.
func size(n uint64) string {
	if n < 1024 {
		return strconv.FormatUint(n, 10) + " B"
	}
	value, unit := float64(n)/1024, 0
	for value >= 1023.5 && unit < 5 {
		value /= 1024
		unit++
	}
	digits := 1
	if value >= 100 {
		digits = 0
	}
	return strconv.FormatFloat(value, 'f', digits, 64) + " " + string("KMGTPE"[unit]) + "iB"
}
