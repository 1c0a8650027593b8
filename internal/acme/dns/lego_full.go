//go:build !slim && (full || alldns)

package dns

import (
	"github.com/go-acme/lego/v5/providers/dns/alidns"
	"github.com/go-acme/lego/v5/providers/dns/baiducloud"
	"github.com/go-acme/lego/v5/providers/dns/edgedns"
	"github.com/go-acme/lego/v5/providers/dns/edgeone"
	"github.com/go-acme/lego/v5/providers/dns/ibmcloud"
	"github.com/go-acme/lego/v5/providers/dns/infoblox"
	"github.com/go-acme/lego/v5/providers/dns/lightsail"
	"github.com/go-acme/lego/v5/providers/dns/tencentcloud"
	"github.com/go-acme/lego/v5/providers/dns/vultr"
)

// largeProviders are only in the full build. lego_default.go must have the same names. The library of baiducloud is
// small, but starts a goroutine in every process that links it.
var largeProviders = map[string]factory{
	"alidns":       fromLego(alidns.NewDNSProvider),
	"baiducloud":   fromLego(baiducloud.NewDNSProvider),
	"edgedns":      fromLego(edgedns.NewDNSProvider),
	"edgeone":      fromLego(edgeone.NewDNSProvider),
	"ibmcloud":     fromLego(ibmcloud.NewDNSProvider),
	"infoblox":     fromLego(infoblox.NewDNSProvider),
	"lightsail":    fromLego(lightsail.NewDNSProvider),
	"tencentcloud": fromLego(tencentcloud.NewDNSProvider),
	"vultr":        fromLego(vultr.NewDNSProvider),
}
