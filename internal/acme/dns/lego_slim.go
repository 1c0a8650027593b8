//go:build slim

package dns

// The slim build has only the two providers that need no further library.
var (
	adaptedProviders = map[string]factory{"exec": openExec, "httpreq": openHTTPReq}
	smallProviders   = map[string]factory{}
)
