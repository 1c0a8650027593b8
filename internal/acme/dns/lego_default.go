//go:build slim || (!full && !alldns)

package dns

// largeProviders names the providers of lego_full.go, which this build lacks.
var largeProviders = map[string]factory{
	"alidns":       nil,
	"baiducloud":   nil,
	"edgedns":      nil,
	"edgeone":      nil,
	"ibmcloud":     nil,
	"infoblox":     nil,
	"lightsail":    nil,
	"tencentcloud": nil,
	"vultr":        nil,
}
