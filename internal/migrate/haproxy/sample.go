package haproxy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

var call = regexp.MustCompile(`^([\w.]+)\(([\w.-]+)\)$`)

// splitCall splits a sample such as hdr(host). It returns any other sample whole.
func splitCall(sample string) (fetch, argument string) {
	if m := call.FindStringSubmatch(sample); m != nil {
		return m[1], m[2]
	}
	return sample, ""
}

var (
	// variables maps samples and tags of the log format to weir's variables.
	variables = map[string]string{
		"src": "{peerIP}", "%ci": "{peerIP}", "src_port": "{peerPort}", "%cp": "{peerPort}", "method": "{method}",
		"%HM": "{method}", "path": "{path}", "%HP": "{path}", "url": "{uri}", "pathq": "{uri}", "query": "{query}",
		"capture.req.uri": "{originalURI}", "%HU": "{originalURI}", "ssl_fc_sni": "{tls.serverName}",
		"ssl_c_s_dn(cn)": "{cert.commonName}", "ssl_c_s_dn(CN)": "{cert.commonName}", "ssl_fc_sni,lower": "{tls.serverName}",
	}

	// families maps the fetches that take a name.
	families = map[string]string{
		"hdr": "lastItem", "req.hdr": "lastItem", "cook": "cookie", "req.cook": "cookie",
		"urlp": "query", "url_param": "query",
	}
)

// variableOf returns weir's variable for a sample, or "".
func variableOf(sample string) string {
	fetch, name := splitCall(sample)
	switch family := families[fetch]; {
	case family == "lastItem" && strings.EqualFold(name, "host"):
		return "{hostPort}"
	case family != "" && name != "":
		return "{" + family + "." + name + "}"
	}
	return variables[sample]
}

// literal escapes text for a value that may contain variables.
func literal(text string) string { return strings.ReplaceAll(text, "{", "{lbrace}") }

var formatTag = regexp.MustCompile(`\{|%%|%\[[^\]]*\]|%[A-Za-z{]+`)

// format translates text in HAProxy's log format.
func (r *ruleSet) format(text string) (result string, err error) {
	constants := map[string]string{"{": literal("{"), "%%": "%", "ssl_fc": "0", "ssl_fc,iif(https,http)": "http"}
	if r.bind.has("ssl") {
		constants["ssl_fc"] = "1"
		constants["ssl_fc,iif(https,http)"] = "https"
	}
	if port := r.bind.port(); !strings.Contains(port, "-") && !r.bind.has("accept-proxy") {
		constants["dst_port"] = port
		constants["%fp"] = port
	}
	result = formatTag.ReplaceAllStringFunc(text, func(tag string) string {
		sample := strings.TrimSuffix(strings.TrimPrefix(tag, "%["), "]")
		value := constants[sample] + variableOf(sample)
		switch {
		case sample == "url":
			r.checkURL()
		case sample == "ssl_fc_sni" && r.bind.has("ssl"):
			r.lose(r.header(), "weir has the server name only in lowercase: write ssl_fc_sni,lower")
		}
		// Of repeated or malformed cookies and parameters, weir reads another one than HAProxy.
		isStale := value == "{hostPort}" && slices.Contains(r.edited, "{header.host}")
		if value == "" || isStale || migrate.IsOneOf(value, "{cookie.* {query.*") {
			err = fmt.Errorf("%s has no translation", tag)
		}
		return value
	})
	return result, err
}
