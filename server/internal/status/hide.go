package status

import (
	"regexp"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
)

// Secrets are removed where text leaves the server, not where it is made: any error can contain a URL, as those of net/http do.

// hideInState removes the secrets of rules and URLs from a state.
func hideInState(s *admin.State) {
	s.Reloads.Last.Error = config.HideURLs(s.Reloads.Last.Error)
	for i := range s.Routers {
		s.Routers[i].Rule = rule.Hide(s.Routers[i].Rule)
	}
	for i := range s.Sources {
		source := &s.Sources[i]
		source.Source, source.Error = config.HideURLs(source.Source), config.HideURLs(source.Error)
	}
}

// hideQuery removes the query from the target of a client's request.
func hideQuery(target string) string {
	if path, query, _ := strings.Cut(target, "?"); query != "" {
		return path + "?(hidden)"
	}
	return target
}

// recordSecret matches the query or the value of a header in an access-log record, and the text before it.
var recordSecret = regexp.MustCompile(`([,{]"RequestPath":"(?:\\.|[^"\\?])*\?|[,{]"(?:request|origin|downstream)_[^"]*":")(?:\\.|[^"\\])+`)

// hideInRecord returns a copy of an access-log record in JSON without the query and the values of headers.
func hideInRecord(record []byte) []byte {
	return recordSecret.ReplaceAll(record, []byte("${1}(hidden)"))
}
