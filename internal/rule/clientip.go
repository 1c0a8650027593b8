package rule

import "slices"

// ListsClients reports whether a rule matches only clients that one of its ClientIP matchers lists. e may be nil.
func ListsClients(e Expr) bool {
	switch e := e.(type) {
	case And:
		return slices.ContainsFunc(e, ListsClients)
	case Or:
		return !slices.ContainsFunc(e, func(term Expr) bool { return !ListsClients(term) })
	case Match:
		return e.Name == "ClientIP"
	}
	return false
}
