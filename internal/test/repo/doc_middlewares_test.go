package repo_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
)

// traefikOptions has the options of all HTTP middlewares of Traefik v3.7, deprecated ones included, with their defaults as
// JSON. An empty string stands for no default, false, 0 and empty lists. Options for other providers than files are left
// out.
var traefikOptions = map[string]string{
	"addPrefix.prefix": "",

	"basicAuth.users": "", "basicAuth.usersFile": "", "basicAuth.realm": `"traefik"`, "basicAuth.removeHeader": "", "basicAuth.headerField": "",

	"buffering.maxRequestBodyBytes": "", "buffering.memRequestBodyBytes": "1048576", "buffering.maxResponseBodyBytes": "", "buffering.memResponseBodyBytes": "1048576",
	"buffering.retryExpression": "",

	"chain.middlewares": "",

	"circuitBreaker.expression": "", "circuitBreaker.checkPeriod": `"100ms"`, "circuitBreaker.fallbackDuration": `"10s"`, "circuitBreaker.recoveryDuration": `"10s"`,
	"circuitBreaker.responseCode": "503",

	"compress.excludedContentTypes": "", "compress.includedContentTypes": "", "compress.minResponseBodyBytes": "1024", "compress.encodings": `["gzip","br","zstd"]`,
	"compress.defaultEncoding": "",

	"contentType.autoDetect": "",

	"digestAuth.users": "", "digestAuth.usersFile": "", "digestAuth.realm": `"traefik"`, "digestAuth.removeHeader": "", "digestAuth.headerField": "",

	"encodedCharacters.allowEncodedSlash": "", "encodedCharacters.allowEncodedBackSlash": "", "encodedCharacters.allowEncodedNullCharacter": "",
	"encodedCharacters.allowEncodedSemicolon": "", "encodedCharacters.allowEncodedPercent": "", "encodedCharacters.allowEncodedQuestionMark": "",
	"encodedCharacters.allowEncodedHash": "",

	"errors.status": "", "errors.statusRewrites": "", "errors.service": "", "errors.query": "", "errors.errorRequestHeaders": "",

	"forwardAuth.address": "", "forwardAuth.tls.ca": "", "forwardAuth.tls.cert": "", "forwardAuth.tls.key": "", "forwardAuth.tls.insecureSkipVerify": "",
	"forwardAuth.tls.caOptional": "", "forwardAuth.trustForwardHeader": "", "forwardAuth.authResponseHeaders": "", "forwardAuth.authResponseHeadersRegex": "",
	"forwardAuth.authRequestHeaders": "", "forwardAuth.maxResponseBodySize": "-1", "forwardAuth.addAuthCookiesToResponse": "", "forwardAuth.headerField": "",
	"forwardAuth.forwardBody": "", "forwardAuth.maxBodySize": "-1", "forwardAuth.preserveLocationHeader": "", "forwardAuth.preserveRequestMethod": "",
	"forwardAuth.authSigninURL": "",

	"grpcWeb.allowOrigins": "",

	"headers.customRequestHeaders": "", "headers.customResponseHeaders": "", "headers.accessControlAllowCredentials": "", "headers.accessControlAllowHeaders": "",
	"headers.accessControlAllowMethods": "", "headers.accessControlAllowOriginList": "", "headers.accessControlAllowOriginListRegex": "",
	"headers.accessControlExposeHeaders": "", "headers.accessControlMaxAge": "", "headers.addVaryHeader": "", "headers.allowedHosts": "", "headers.hostsProxyHeaders": "",
	"headers.sslProxyHeaders": "", "headers.stsSeconds": "", "headers.stsIncludeSubdomains": "", "headers.stsPreload": "", "headers.forceSTSHeader": "", "headers.frameDeny": "",
	"headers.customFrameOptionsValue": "", "headers.contentTypeNosniff": "", "headers.browserXssFilter": "", "headers.customBrowserXSSValue": "",
	"headers.contentSecurityPolicy": "", "headers.contentSecurityPolicyReportOnly": "", "headers.publicKey": "", "headers.referrerPolicy": "", "headers.permissionsPolicy": "",
	"headers.isDevelopment": "", "headers.featurePolicy": "", "headers.sslRedirect": "", "headers.sslTemporaryRedirect": "", "headers.sslHost": "", "headers.sslForceHost": "",

	"inFlightReq.amount": "", "inFlightReq.sourceCriterion.ipStrategy.depth": "", "inFlightReq.sourceCriterion.ipStrategy.excludedIPs": "",
	"inFlightReq.sourceCriterion.ipStrategy.ipv6Subnet": "", "inFlightReq.sourceCriterion.requestHeaderName": "", "inFlightReq.sourceCriterion.requestHost": "",

	"ipAllowList.sourceRange": "", "ipAllowList.ipStrategy.depth": "", "ipAllowList.ipStrategy.excludedIPs": "", "ipAllowList.ipStrategy.ipv6Subnet": "",
	"ipAllowList.rejectStatusCode": "403",

	"ipWhiteList.sourceRange": "", "ipWhiteList.ipStrategy.depth": "", "ipWhiteList.ipStrategy.excludedIPs": "", "ipWhiteList.ipStrategy.ipv6Subnet": "",

	"passTLSClientCert.pem": "", "passTLSClientCert.info.notAfter": "", "passTLSClientCert.info.notBefore": "", "passTLSClientCert.info.sans": "",
	"passTLSClientCert.info.serialNumber": "", "passTLSClientCert.info.subject.country": "", "passTLSClientCert.info.subject.province": "",
	"passTLSClientCert.info.subject.locality": "", "passTLSClientCert.info.subject.organization": "", "passTLSClientCert.info.subject.organizationalUnit": "",
	"passTLSClientCert.info.subject.commonName": "", "passTLSClientCert.info.subject.serialNumber": "", "passTLSClientCert.info.subject.domainComponent": "",
	"passTLSClientCert.info.issuer.country": "", "passTLSClientCert.info.issuer.province": "", "passTLSClientCert.info.issuer.locality": "",
	"passTLSClientCert.info.issuer.organization": "", "passTLSClientCert.info.issuer.commonName": "", "passTLSClientCert.info.issuer.serialNumber": "",
	"passTLSClientCert.info.issuer.domainComponent": "",

	"plugin": "",

	"rateLimit.average": "", "rateLimit.period": `"1s"`, "rateLimit.burst": "1", "rateLimit.sourceCriterion.ipStrategy.depth": "",
	"rateLimit.sourceCriterion.ipStrategy.excludedIPs": "", "rateLimit.sourceCriterion.ipStrategy.ipv6Subnet": "", "rateLimit.sourceCriterion.requestHeaderName": "",
	"rateLimit.sourceCriterion.requestHost": "", "rateLimit.redis": "",

	"redirectRegex.regex": "", "redirectRegex.replacement": "", "redirectRegex.permanent": "",

	"redirectScheme.scheme": "", "redirectScheme.port": "", "redirectScheme.permanent": "",

	"replacePath.path": "",

	"replacePathRegex.regex": "", "replacePathRegex.replacement": "",

	"retry.attempts": "", "retry.timeout": "", "retry.initialInterval": "", "retry.maxRequestBodyBytes": "2097152", "retry.status": "", "retry.disableRetryOnNetworkError": "",
	"retry.retryNonIdempotentMethod": "",

	"stripPrefix.prefixes": "", "stripPrefix.forceSlash": "true",

	"stripPrefixRegex.regex": "",
}

// difference is a row of the table of differences in docs/reference/middlewares/README.md: an option in Traefik and in weir.
type difference struct{ traefik, weir string }

// TestMiddlewaresAreTraefiks compares the options of middlewares with Traefik's. The table of differences must list every
// option that only one of the two has or whose default differs, and nothing else.
func TestMiddlewaresAreTraefiks(t *testing.T) {
	weir, documented := middlewareOptions(t), documentedDifferences(t)
	for option, want := range traefikOptions {
		row, isDocumented := documented[option]
		if !isDocumented {
			middleware, _, _ := strings.Cut(option, ".")
			row, isDocumented = documented[middleware] // for all its options
		}
		got, has := weir[option]
		switch {
		case !has && !isDocumented:
			t.Errorf("%s: missing in weir, and not in the table of differences", option)
		case !has && !strings.HasPrefix(row.weir, "Not supported") && !strings.HasPrefix(row.weir, "Converted to"):
			t.Errorf("%s: missing in weir; the docs say %q", option, row.weir)
		case has && got != want && !isDocumented:
			t.Errorf("%s: default %s, in Traefik %s: missing in the table of differences", option, got, want)
		case has && got != want && (!strings.Contains(row.weir, got) || !strings.Contains(row.traefik, want)):
			t.Errorf("%s: default %s, in Traefik %s; the docs say %q and %q", option, got, want, row.weir, row.traefik)
		}
	}
	for option := range weir {
		middleware, _, _ := strings.Cut(option, ".")
		if _, its := traefikOptions[option]; !its && documented[option].traefik != "-" && documented[middleware].traefik != "-" {
			t.Errorf("%s exists only in weir: missing in the table of differences", option)
		}
	}
	for option := range documented {
		isOption := func(o string) bool { return o == option || strings.HasPrefix(o, option+".") }
		known := false
		for o := range traefikOptions {
			known = known || isOption(o)
		}
		for o := range weir {
			known = known || isOption(o)
		}
		if !known {
			t.Errorf("%s is in the table of differences but exists in neither", option)
		}
	}
}

// TestMiddlewarePages checks that every middleware has a section with its keys, and that the index links to it.
func TestMiddlewarePages(t *testing.T) {
	pages, paths := manual(t), middlewarePages(t)
	kinds := map[string]bool{} // and whether they have keys
	for _, section := range configSections(t) {
		if kind, ok := strings.CutPrefix(section.Name, "http.middlewares.NAME."); ok {
			kinds[kind] = true
			continue
		}
		for _, row := range section.Rows {
			if kind, ok := strings.CutPrefix(row.Key, "middlewares.NAME."); ok && section.Name == "http" {
				kinds[kind] = false
			}
		}
	}
	if len(kinds) == 0 {
		t.Fatal("the configuration has no HTTP middlewares")
	}
	for kind, hasKeys := range kinds {
		path, ok := paths[kind]
		if !ok {
			t.Errorf("%s: no section with the title %s", middlewareDocsDir, kind)
			continue
		}
		_, section, _ := strings.Cut(pages[path], "\n## "+kind+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if hasKeys && !strings.Contains(section, referenceBegin) {
			t.Errorf("%s: %s has no generated keys", path, kind)
		}
		link := "(" + filepath.Base(path) + "#" + strings.ToLower(kind) + ")"
		if !strings.Contains(pages[middlewareDocsDir+"/README.md"], link) {
			t.Errorf("%s/README.md: no link %s", middlewareDocsDir, link)
		}
	}
	for name, path := range paths {
		if _, isKind := kinds[name]; !isKind {
			t.Errorf("%s: no such middleware: %s", path, name)
		}
	}
}

// middlewareDocsDir has a page for each group of HTTP middlewares, and the index README.md.
const middlewareDocsDir = "docs/reference/middlewares"

// middlewarePages returns the path of the page that has each middleware's section.
func middlewarePages(t *testing.T) map[string]string {
	t.Helper()
	paths := map[string]string{}
	for path, text := range manual(t) {
		if filepath.Dir(path) != middlewareDocsDir {
			continue
		}
		for _, m := range regexp.MustCompile(`(?m)^## ([a-z]\w+)$`).FindAllStringSubmatch(text, -1) {
			paths[m[1]] = path
		}
	}
	return paths
}

// responseRows returns the rows of a page's tables of responses.
func responseRows(text string) (rows []string) {
	for _, rest := range strings.Split(text, "| Status | Cause | `Reason` | `Detail` |\n|---|---|---|---|\n")[1:] {
		table, _, _ := strings.Cut(rest, "\n\n")
		rows = append(rows, strings.Split(strings.TrimSpace(table), "\n")...)
	}
	return rows
}

// TestManualAnswers compares the tables of responses on the pages of the middlewares with the source, in both directions.
func TestManualAnswers(t *testing.T) {
	documented := map[string]bool{}
	for path, text := range manual(t) {
		if filepath.Dir(path) != middlewareDocsDir {
			continue
		}
		for _, row := range responseRows(text) {
			cells := strings.Split(row, " | ")
			if len(cells) != 4 {
				t.Fatalf("%s: %q has %d cells", path, row, len(cells))
			}
			for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[3], -1) {
				documented[m[1]] = true
			}
		}
	}
	inSource := map[string]bool{"long-response": true, "bad-path": true, "long-path": true, "body-file": true} // set by package exchange
	inSource["unexpected-audience"] = true                                                                     // a constant of package accesslog
	files, err := filepath.Glob("l7/middleware/*.go")
	if err != nil || len(files) == 0 {
		t.Fatal("no middlewares", err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?:SetDetail\(|Deny\(|sendChallenge\(x, challenge, |tokenError\{\d+, |failure := |return )"([a-z]+-[a-z0-9-]+)"`).FindAllStringSubmatch(string(source), -1) {
			inSource[m[1]] = true
		}
		for _, m := range regexp.MustCompile(`(?:g\.reject\(x, |detail, reason :?= )"([a-z-]+)"`).FindAllStringSubmatch(string(source), -1) {
			inSource[m[1]] = true
		}
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(inSource)), slices.Sorted(maps.Keys(documented))); diff != "" {
		t.Errorf("reasons differ (-source +docs):\n%s", diff)
	}
}

// middlewareOptions returns the options of weir's HTTP middlewares from the JSON Schema, with their defaults as JSON.
func middlewareOptions(t *testing.T) map[string]string {
	t.Helper()
	text, err := config.Schema()
	if err != nil {
		t.Fatal(err)
	}
	type property struct {
		Ref     string          `json:"$ref"`
		Default json.RawMessage `json:"default"`
	}
	var schema struct {
		Defs map[string]struct {
			Properties map[string]property `json:"properties"`
		} `json:"$defs"`
	}
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	var walk func(at, def string)
	walk = func(at, def string) {
		for key, p := range schema.Defs[def].Properties {
			path := strings.TrimPrefix(at+"."+key, ".")
			if name, isRef := strings.CutPrefix(p.Ref, "#/$defs/"); isRef && len(schema.Defs[name].Properties) > 0 {
				walk(path, name)
				continue
			}
			value := strings.Join(strings.Fields(string(p.Default)), "")
			found[path] = value
		}
	}
	walk("", "HTTPMiddleware")
	if len(found) < 100 {
		t.Fatalf("only %d options found", len(found))
	}
	return found
}

// documentedDifferences returns the rows of the table.
func documentedDifferences(t *testing.T) map[string]difference {
	t.Helper()
	text, err := os.ReadFile(middlewareDocsDir + "/README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "| Option | Traefik | weir |\n|---|---|---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	documented := map[string]difference{}
	var order []string
	for _, row := range regexp.MustCompile("(?m)^\\| ((?:`[^`]+`(?:, )?)+) \\| (.*) \\| (.*) \\|$").FindAllStringSubmatch(table, -1) {
		for _, option := range strings.Split(strings.ReplaceAll(row[1], "`", ""), ", ") {
			documented[option] = difference{row[2], row[3]}
			order = append(order, option)
		}
	}
	if lines := strings.Count(strings.TrimSpace(table), "\n") + 1; len(documented) < lines || len(documented) != len(order) {
		t.Errorf("%d lines have %d distinct options of %d", lines, len(documented), len(order))
	}
	if !slices.IsSorted(order) {
		t.Errorf("the table is not sorted: %v", order)
	}
	return documented
}
