package middleware

import (
	"iter"

	"github.com/weirlb/weir/l7/head"
)

// negotiate returns the coding of offered that has the highest weight in the client's Accept-Encoding (RFC 9110 section
// 12.5.3). Of several with the same weight it returns the first, or preferred where only the wildcard * covers it. It
// returns "" if the client accepts none of them or gives identity a higher weight. Malformed elements are ignored.
func negotiate(values iter.Seq[[]byte], offered []string, preferred string) string {
	const notListed = -1
	var weights [8]int // weights of the offered codings, in thousandths
	offered = offered[:min(len(offered), len(weights))]
	for i := range offered {
		weights[i] = notListed
	}
	identity, wildcard := notListed, notListed
	for value := range values {
		for element := range head.List(value) {
			coding, weight, ok := parseCoding(element)
			switch {
			case !ok:
			case head.EqualFold(coding, "identity"):
				identity = weight
			case len(coding) == 1 && coding[0] == '*':
				wildcard = weight
			default:
				for i, o := range offered {
					if head.EqualFold(coding, o) || (o == "gzip" && head.EqualFold(coding, "x-gzip")) {
						weights[i] = weight
					}
				}
			}
		}
	}
	best, bestWeight, named := "", 0, false
	for i, o := range offered {
		weight := weights[i]
		if weight == notListed {
			weight = wildcard
		}
		if weight > bestWeight || (weight == bestWeight && o == preferred && !named && weights[i] == notListed && bestWeight > 0) {
			best, bestWeight, named = o, weight, weights[i] != notListed
		}
	}
	if identity > bestWeight {
		return ""
	}
	return best
}

// parseCoding parses one element of Accept-Encoding: a coding and its weight in thousandths, 1000 if it has none.
func parseCoding(element []byte) (coding []byte, weight int, ok bool) {
	end := 0
	for end < len(element) && element[end] != ';' && element[end] != ' ' && element[end] != '\t' {
		end++
	}
	coding, rest := element[:end], head.Trim(element[end:])
	if !head.IsToken(coding) {
		return nil, 0, false
	}
	if len(rest) == 0 {
		return coding, 1000, true
	}
	if rest[0] != ';' {
		return nil, 0, false
	}
	if rest = head.Trim(rest[1:]); len(rest) < 2 || rest[0]|0x20 != 'q' || rest[1] != '=' {
		return nil, 0, false
	}
	weight, ok = parseWeight(rest[2:])
	return coding, weight, ok
}

// parseWeight parses a qvalue (RFC 9110 section 12.4.2): 0 to 1 with up to three decimals.
func parseWeight(b []byte) (thousandths int, ok bool) {
	if len(b) == 0 || len(b) > len("0.000") || (b[0] != '0' && b[0] != '1') || (len(b) > 1 && b[1] != '.') {
		return 0, false
	}
	n := int(b[0]-'0') * 1000
	for i, scale := 2, 100; i < len(b); i, scale = i+1, scale/10 {
		if b[i] < '0' || b[i] > '9' {
			return 0, false
		}
		n += int(b[i]-'0') * scale
	}
	return n, n <= 1000
}
