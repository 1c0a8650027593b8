package dns

import (
	"regexp"
	"strings"
)

// keyClause reads the name and the options of the first key in a configuration of BIND:
//
//	key "NAME" { algorithm hmac-sha256; secret "..."; };
func keyClause(text string) (name string, options map[string]string) {
	key := regexp.MustCompile(`(?s)\bkey\s+"?([^"\s{]+)"?\s*\{(.*?)\}`).FindStringSubmatch(text)
	if key == nil {
		return "", nil
	}
	options = make(map[string]string)
	for line := range strings.SplitSeq(key[2], ";") {
		if words := strings.Fields(line); len(words) == 2 {
			options[words[0]] = strings.Trim(words[1], `"`)
		}
	}
	return key[1], options
}
