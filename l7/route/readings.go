package route

import (
	"bytes"
	slashpath "path"
)

// Limits of the work for one path. A path with more readings counts as unsafe.
const (
	maxReadings     = 256
	maxReadingBytes = 512 << 10
)

// Lenient is like Path, but it encodes backslashes instead of rejecting them, and reports hidden dot segments instead
// of rejecting them. A path with hidden dot segments may be forwarded only after a check with EveryReading.
func (n Normalizer) Lenient(raw []byte) (path []byte, hiddenDots bool, err error) {
	if len(raw) == 0 || raw[0] != '/' {
		return nil, false, ErrPathStart
	}
	if path, err = n.recode(encodeBackslashes(raw)); err != nil {
		return nil, false, err
	}
	path = n.resolve(path)
	return path, hidesDots(path), nil
}

// readingSteps are the steps that servers take, in any selection and order, when they interpret a path. None modifies
// its argument.
var readingSteps = [...]func(path []byte) []byte{
	recodeLeniently,
	decodeSymbols,
	replacing("/", "%2F", "%2f"),
	replacing("/", `\`),
	replacing("/", "%5C", "%5c"),
	replacing(";", "%3B", "%3b"),
	removeParameters,
	mergeSlashes,
	func(path []byte) []byte { return Normalizer{KeepEmpty: true}.resolve(bytes.Clone(path)) },
	cleanFinalDots,
}

// EveryReading reports whether accept returns true for every path that a server might read in raw, including raw
// itself. It returns false if there are too many readings. raw is a path that Lenient accepts. A path with one
// reading causes no allocation.
func EveryReading(raw []byte, accept func(path []byte) bool) bool {
	if !IsAmbiguous(raw) {
		return accept(raw)
	}
	seen, size := map[string]bool{string(raw): true}, len(raw)
	for queue := [][]byte{raw}; len(queue) > 0; queue = queue[1:] {
		if !accept(queue[0]) {
			return false
		}
		for _, step := range readingSteps {
			next := step(queue[0])
			if seen[string(next)] {
				continue
			}
			if size += len(next); len(seen) == maxReadings || size > maxReadingBytes {
				return false
			}
			seen[string(next)] = true
			queue = append(queue, next)
		}
	}
	return true
}

// IsAmbiguous reports whether a path may have more than one reading.
func IsAmbiguous(path []byte) bool {
	if !(Normalizer{}).isNormal(path) || bytes.IndexByte(path, ';') >= 0 {
		return true
	}
	for {
		_, escape, found := bytes.Cut(path, []byte("%"))
		if !found || isEncodedSymbol(escape) {
			return found
		}
		path = escape
	}
}

// HasDotSegment reports whether a server might find the segment . or .. in a path with valid percent-encodings.
func HasDotSegment(path []byte) bool {
	return !(Normalizer{}).isNormal(path) && hidesDots(recodeLeniently(path))
}

// LeavesRoot reports whether a server might read a path as leading above the root. It is false for normalized paths.
func LeavesRoot(path []byte) bool {
	return HasDotSegment(path) && !EveryReading(path, func(path []byte) bool {
		depth := 0
		for segment := range bytes.SplitSeq(path, []byte("/")) {
			switch string(segment) {
			case "", ".":
			case "..":
				if depth--; depth < 0 {
					return false
				}
			default:
				depth++
			}
		}
		return true
	})
}

func encodeBackslashes(path []byte) []byte { return bytes.ReplaceAll(path, []byte(`\`), []byte("%5C")) }

// recodeLeniently returns a path with every character in its normal form, or the path itself if it is invalid.
func recodeLeniently(path []byte) []byte {
	if recoded, err := (Normalizer{}).recode(encodeBackslashes(path)); err == nil {
		return recoded
	}
	return path
}

// isEncodedSymbol reports whether the two digits at the start of an escape stand for a character such as @ or +, which
// a path may also contain unencoded. Slashes and semicolons have their own steps.
func isEncodedSymbol(digits []byte) bool {
	c := unhex(digits[0])<<4 | unhex(digits[1])
	return charClass[c]&(reserved|inPath) == reserved|inPath && c != '/' && c != ';'
}

func decodeSymbols(path []byte) []byte {
	out := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		c := path[i]
		if c == '%' && i+2 < len(path) && isEncodedSymbol(path[i+1:]) {
			c = unhex(path[i+1])<<4 | unhex(path[i+2])
			i += 2
		}
		out = append(out, c)
	}
	return out
}

// cleanFinalDots reads /a/. as the file /a, like Go's file server. RFC 3986 makes it /a/.
func cleanFinalDots(p []byte) []byte {
	if bytes.HasSuffix(p, []byte("/.")) || bytes.HasSuffix(p, []byte("/..")) {
		return []byte(slashpath.Clean(string(p)))
	}
	return p
}

// replacing returns a step that replaces each of the spellings with text.
func replacing(text string, spellings ...string) func([]byte) []byte {
	return func(path []byte) []byte {
		for _, s := range spellings {
			if bytes.Contains(path, []byte(s)) {
				path = bytes.ReplaceAll(path, []byte(s), []byte(text))
			}
		}
		return path
	}
}

// removeParameters removes the part of each segment that begins with a semicolon.
func removeParameters(path []byte) []byte {
	out, inParameter := make([]byte, 0, len(path)), false
	for _, c := range path {
		if inParameter = c == ';' || (inParameter && c != '/'); !inParameter {
			out = append(out, c)
		}
	}
	return out
}

func mergeSlashes(path []byte) []byte {
	out := make([]byte, 0, len(path))
	for i, c := range path {
		if c != '/' || i == 0 || path[i-1] != '/' {
			out = append(out, c)
		}
	}
	return out
}
