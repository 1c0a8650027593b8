package rule

import "slices"

// RequiredALPN returns the protocols of which a client must offer one for the rule to match, or nil if the rule can
// match without ALPN. Only these may be negotiated for a rule. Otherwise a client that offers another protocol would be
// refused (RFC 7301, section 3.2) although the rule matches.
func RequiredALPN(e Expr) []string {
	switch e := e.(type) {
	case Match:
		if e.Name == "ALPN" {
			return slices.Clone(e.Args)
		}
	case And:
		for _, term := range e {
			if protocols := RequiredALPN(term); len(protocols) > 0 {
				return protocols
			}
		}
	case Or:
		var union []string
		for _, term := range e {
			protocols := RequiredALPN(term)
			if len(protocols) == 0 {
				return nil
			}
			union = append(union, protocols...)
		}
		return union
	}
	return nil
}
