//go:build !slim

package dns

import (
	"context"
	"errors"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/providers/dns/abion"
	"github.com/go-acme/lego/v5/providers/dns/active24"
	"github.com/go-acme/lego/v5/providers/dns/allinkl"
	"github.com/go-acme/lego/v5/providers/dns/alwaysdata"
	"github.com/go-acme/lego/v5/providers/dns/anexia"
	"github.com/go-acme/lego/v5/providers/dns/artfiles"
	"github.com/go-acme/lego/v5/providers/dns/arvancloud"
	"github.com/go-acme/lego/v5/providers/dns/auroradns"
	"github.com/go-acme/lego/v5/providers/dns/autodns"
	"github.com/go-acme/lego/v5/providers/dns/axelname"
	"github.com/go-acme/lego/v5/providers/dns/azion"
	"github.com/go-acme/lego/v5/providers/dns/beget"
	"github.com/go-acme/lego/v5/providers/dns/binarylane"
	"github.com/go-acme/lego/v5/providers/dns/bindman"
	"github.com/go-acme/lego/v5/providers/dns/bluecat"
	"github.com/go-acme/lego/v5/providers/dns/bluecatv2"
	"github.com/go-acme/lego/v5/providers/dns/bookmyname"
	"github.com/go-acme/lego/v5/providers/dns/bunny"
	"github.com/go-acme/lego/v5/providers/dns/checkdomain"
	"github.com/go-acme/lego/v5/providers/dns/civo"
	"github.com/go-acme/lego/v5/providers/dns/clouddns"
	"github.com/go-acme/lego/v5/providers/dns/cloudflare"
	"github.com/go-acme/lego/v5/providers/dns/cloudns"
	"github.com/go-acme/lego/v5/providers/dns/cloudpress"
	"github.com/go-acme/lego/v5/providers/dns/cloudru"
	"github.com/go-acme/lego/v5/providers/dns/com35"
	"github.com/go-acme/lego/v5/providers/dns/connbyte"
	"github.com/go-acme/lego/v5/providers/dns/conoha"
	"github.com/go-acme/lego/v5/providers/dns/conohav3"
	"github.com/go-acme/lego/v5/providers/dns/constellix"
	"github.com/go-acme/lego/v5/providers/dns/corenetworks"
	"github.com/go-acme/lego/v5/providers/dns/cpanel"
	"github.com/go-acme/lego/v5/providers/dns/curanet"
	"github.com/go-acme/lego/v5/providers/dns/czechia"
	"github.com/go-acme/lego/v5/providers/dns/dandomain"
	"github.com/go-acme/lego/v5/providers/dns/ddnss"
	"github.com/go-acme/lego/v5/providers/dns/derak"
	"github.com/go-acme/lego/v5/providers/dns/desec"
	"github.com/go-acme/lego/v5/providers/dns/digitalocean"
	"github.com/go-acme/lego/v5/providers/dns/dinahosting"
	"github.com/go-acme/lego/v5/providers/dns/directadmin"
	"github.com/go-acme/lego/v5/providers/dns/dns51"
	"github.com/go-acme/lego/v5/providers/dns/dnscale"
	"github.com/go-acme/lego/v5/providers/dns/dnsexit"
	"github.com/go-acme/lego/v5/providers/dns/dnshomede"
	"github.com/go-acme/lego/v5/providers/dns/dnsimple"
	"github.com/go-acme/lego/v5/providers/dns/dnsla"
	"github.com/go-acme/lego/v5/providers/dns/dnsmadeeasy"
	"github.com/go-acme/lego/v5/providers/dns/dnsservices"
	"github.com/go-acme/lego/v5/providers/dns/dode"
	"github.com/go-acme/lego/v5/providers/dns/domeneshop"
	"github.com/go-acme/lego/v5/providers/dns/dreamhost"
	"github.com/go-acme/lego/v5/providers/dns/duckdns"
	"github.com/go-acme/lego/v5/providers/dns/dyn"
	"github.com/go-acme/lego/v5/providers/dns/dynadot"
	"github.com/go-acme/lego/v5/providers/dns/dyndnsfree"
	"github.com/go-acme/lego/v5/providers/dns/dynu"
	"github.com/go-acme/lego/v5/providers/dns/easydns"
	"github.com/go-acme/lego/v5/providers/dns/edgecenter"
	"github.com/go-acme/lego/v5/providers/dns/efficientip"
	"github.com/go-acme/lego/v5/providers/dns/epik"
	"github.com/go-acme/lego/v5/providers/dns/eurodns"
	"github.com/go-acme/lego/v5/providers/dns/euserv"
	"github.com/go-acme/lego/v5/providers/dns/excedo"
	"github.com/go-acme/lego/v5/providers/dns/f5xc"
	"github.com/go-acme/lego/v5/providers/dns/feno"
	"github.com/go-acme/lego/v5/providers/dns/fornex"
	"github.com/go-acme/lego/v5/providers/dns/freemyip"
	"github.com/go-acme/lego/v5/providers/dns/gandi"
	"github.com/go-acme/lego/v5/providers/dns/gandiv5"
	"github.com/go-acme/lego/v5/providers/dns/gcore"
	"github.com/go-acme/lego/v5/providers/dns/gehirn"
	"github.com/go-acme/lego/v5/providers/dns/gigahostno"
	"github.com/go-acme/lego/v5/providers/dns/glesys"
	"github.com/go-acme/lego/v5/providers/dns/gname"
	"github.com/go-acme/lego/v5/providers/dns/godaddy"
	"github.com/go-acme/lego/v5/providers/dns/godaddyv3"
	"github.com/go-acme/lego/v5/providers/dns/gravity"
	"github.com/go-acme/lego/v5/providers/dns/hetzner"
	"github.com/go-acme/lego/v5/providers/dns/hostingde"
	"github.com/go-acme/lego/v5/providers/dns/hostinger"
	"github.com/go-acme/lego/v5/providers/dns/hostingnl"
	"github.com/go-acme/lego/v5/providers/dns/hosttech"
	"github.com/go-acme/lego/v5/providers/dns/hostup"
	"github.com/go-acme/lego/v5/providers/dns/httpnet"
	"github.com/go-acme/lego/v5/providers/dns/hurricane"
	"github.com/go-acme/lego/v5/providers/dns/hyperone"
	"github.com/go-acme/lego/v5/providers/dns/iijdpf"
	"github.com/go-acme/lego/v5/providers/dns/infomaniak"
	"github.com/go-acme/lego/v5/providers/dns/internetbs"
	"github.com/go-acme/lego/v5/providers/dns/inwx"
	"github.com/go-acme/lego/v5/providers/dns/ionos"
	"github.com/go-acme/lego/v5/providers/dns/ionoscloud"
	"github.com/go-acme/lego/v5/providers/dns/ipv64"
	"github.com/go-acme/lego/v5/providers/dns/ispconfig"
	"github.com/go-acme/lego/v5/providers/dns/ispconfigddns"
	"github.com/go-acme/lego/v5/providers/dns/jdcloud"
	"github.com/go-acme/lego/v5/providers/dns/joker"
	"github.com/go-acme/lego/v5/providers/dns/katapult"
	"github.com/go-acme/lego/v5/providers/dns/keyhelp"
	"github.com/go-acme/lego/v5/providers/dns/leaseweb"
	"github.com/go-acme/lego/v5/providers/dns/liara"
	"github.com/go-acme/lego/v5/providers/dns/limacity"
	"github.com/go-acme/lego/v5/providers/dns/liquidweb"
	"github.com/go-acme/lego/v5/providers/dns/loopia"
	"github.com/go-acme/lego/v5/providers/dns/luadns"
	"github.com/go-acme/lego/v5/providers/dns/mailinabox"
	"github.com/go-acme/lego/v5/providers/dns/manageengine"
	"github.com/go-acme/lego/v5/providers/dns/manual"
	"github.com/go-acme/lego/v5/providers/dns/metaname"
	"github.com/go-acme/lego/v5/providers/dns/metaregistrar"
	"github.com/go-acme/lego/v5/providers/dns/mijnhost"
	"github.com/go-acme/lego/v5/providers/dns/mittwald"
	"github.com/go-acme/lego/v5/providers/dns/myaddr"
	"github.com/go-acme/lego/v5/providers/dns/mydnsjp"
	"github.com/go-acme/lego/v5/providers/dns/mythicbeasts"
	"github.com/go-acme/lego/v5/providers/dns/namecheap"
	"github.com/go-acme/lego/v5/providers/dns/namedotcom"
	"github.com/go-acme/lego/v5/providers/dns/namesilo"
	"github.com/go-acme/lego/v5/providers/dns/namesurfer"
	"github.com/go-acme/lego/v5/providers/dns/nearlyfreespeech"
	"github.com/go-acme/lego/v5/providers/dns/nederhost"
	"github.com/go-acme/lego/v5/providers/dns/neodigit"
	"github.com/go-acme/lego/v5/providers/dns/netcup"
	"github.com/go-acme/lego/v5/providers/dns/netcupv1"
	"github.com/go-acme/lego/v5/providers/dns/netlify"
	"github.com/go-acme/lego/v5/providers/dns/netnod"
	"github.com/go-acme/lego/v5/providers/dns/ngenix"
	"github.com/go-acme/lego/v5/providers/dns/nicmanager"
	"github.com/go-acme/lego/v5/providers/dns/nicru"
	"github.com/go-acme/lego/v5/providers/dns/nifcloud"
	"github.com/go-acme/lego/v5/providers/dns/njalla"
	"github.com/go-acme/lego/v5/providers/dns/nodion"
	"github.com/go-acme/lego/v5/providers/dns/nordname"
	"github.com/go-acme/lego/v5/providers/dns/ns1"
	"github.com/go-acme/lego/v5/providers/dns/octenium"
	"github.com/go-acme/lego/v5/providers/dns/omglol"
	"github.com/go-acme/lego/v5/providers/dns/onecloudru"
	"github.com/go-acme/lego/v5/providers/dns/onlinenet"
	"github.com/go-acme/lego/v5/providers/dns/openprovider"
	"github.com/go-acme/lego/v5/providers/dns/opusdns"
	"github.com/go-acme/lego/v5/providers/dns/otc"
	"github.com/go-acme/lego/v5/providers/dns/pdns"
	"github.com/go-acme/lego/v5/providers/dns/plesk"
	"github.com/go-acme/lego/v5/providers/dns/pointdns"
	"github.com/go-acme/lego/v5/providers/dns/porkbun"
	"github.com/go-acme/lego/v5/providers/dns/poweradmin"
	"github.com/go-acme/lego/v5/providers/dns/primedns"
	"github.com/go-acme/lego/v5/providers/dns/rackspace"
	"github.com/go-acme/lego/v5/providers/dns/rage4"
	"github.com/go-acme/lego/v5/providers/dns/rainyun"
	"github.com/go-acme/lego/v5/providers/dns/rcodezero"
	"github.com/go-acme/lego/v5/providers/dns/regfish"
	"github.com/go-acme/lego/v5/providers/dns/regru"
	"github.com/go-acme/lego/v5/providers/dns/rimuhosting"
	"github.com/go-acme/lego/v5/providers/dns/safedns"
	"github.com/go-acme/lego/v5/providers/dns/scaleway"
	"github.com/go-acme/lego/v5/providers/dns/scannet"
	"github.com/go-acme/lego/v5/providers/dns/selectel"
	"github.com/go-acme/lego/v5/providers/dns/selectelv2"
	"github.com/go-acme/lego/v5/providers/dns/selfhostde"
	"github.com/go-acme/lego/v5/providers/dns/selfhostdev2"
	"github.com/go-acme/lego/v5/providers/dns/servercow"
	"github.com/go-acme/lego/v5/providers/dns/shellrent"
	"github.com/go-acme/lego/v5/providers/dns/simply"
	"github.com/go-acme/lego/v5/providers/dns/sonic"
	"github.com/go-acme/lego/v5/providers/dns/spaceship"
	"github.com/go-acme/lego/v5/providers/dns/syse"
	"github.com/go-acme/lego/v5/providers/dns/technitium"
	"github.com/go-acme/lego/v5/providers/dns/tele3"
	"github.com/go-acme/lego/v5/providers/dns/timewebcloud"
	"github.com/go-acme/lego/v5/providers/dns/todaynic"
	"github.com/go-acme/lego/v5/providers/dns/transip"
	"github.com/go-acme/lego/v5/providers/dns/ultradns"
	"github.com/go-acme/lego/v5/providers/dns/uniteddomains"
	"github.com/go-acme/lego/v5/providers/dns/variomedia"
	"github.com/go-acme/lego/v5/providers/dns/veesp"
	"github.com/go-acme/lego/v5/providers/dns/vegadns"
	"github.com/go-acme/lego/v5/providers/dns/vercel"
	"github.com/go-acme/lego/v5/providers/dns/vinyldns"
	"github.com/go-acme/lego/v5/providers/dns/virtualname"
	"github.com/go-acme/lego/v5/providers/dns/vkcloud"
	"github.com/go-acme/lego/v5/providers/dns/vscale"
	"github.com/go-acme/lego/v5/providers/dns/wannafind"
	"github.com/go-acme/lego/v5/providers/dns/webglobe"
	"github.com/go-acme/lego/v5/providers/dns/webnamesca"
	"github.com/go-acme/lego/v5/providers/dns/webnamesru"
	"github.com/go-acme/lego/v5/providers/dns/websupport"
	"github.com/go-acme/lego/v5/providers/dns/wedos"
	"github.com/go-acme/lego/v5/providers/dns/westcn"
	"github.com/go-acme/lego/v5/providers/dns/xinnet"
	"github.com/go-acme/lego/v5/providers/dns/yandex"
	"github.com/go-acme/lego/v5/providers/dns/yandex360"
	"github.com/go-acme/lego/v5/providers/dns/zilore"
	"github.com/go-acme/lego/v5/providers/dns/zoneedit"
	"github.com/go-acme/lego/v5/providers/dns/zoneee"
	"github.com/go-acme/lego/v5/providers/dns/zonomi"
)

// adaptedProviders accept settings that lego alone would ignore or reject, such as files with a byte order mark.
var adaptedProviders = map[string]factory{
	"acmedns": openACMEDNS, "azuredns": openAzure, "dnsupdate": openDNSUpdate, "exec": openExec, "gcloud": openGoogle,
	"httpreq": openHTTPReq, "ovh": openOVH, "route53": openRoute53,
}

// smallProviders are the lego providers that each add less than an estimated 300 kB to the binary.
var smallProviders = map[string]factory{
	"abion":            fromLego(abion.NewDNSProvider),
	"active24":         fromLego(active24.NewDNSProvider),
	"allinkl":          fromLego(allinkl.NewDNSProvider),
	"alwaysdata":       fromLego(alwaysdata.NewDNSProvider),
	"anexia":           fromLego(anexia.NewDNSProvider),
	"artfiles":         fromLego(artfiles.NewDNSProvider),
	"arvancloud":       fromLego(arvancloud.NewDNSProvider),
	"auroradns":        fromLego(auroradns.NewDNSProvider),
	"autodns":          fromLego(autodns.NewDNSProvider),
	"axelname":         fromLego(axelname.NewDNSProvider),
	"azion":            fromLego(azion.NewDNSProvider),
	"beget":            fromLego(beget.NewDNSProvider),
	"binarylane":       fromLego(binarylane.NewDNSProvider),
	"bindman":          fromLego(bindman.NewDNSProvider),
	"bluecat":          fromLego(bluecat.NewDNSProvider),
	"bluecatv2":        fromLego(bluecatv2.NewDNSProvider),
	"bookmyname":       fromLego(bookmyname.NewDNSProvider),
	"bunny":            fromLego(bunny.NewDNSProvider),
	"checkdomain":      fromLego(checkdomain.NewDNSProvider),
	"civo":             fromLego(civo.NewDNSProvider),
	"clouddns":         fromLego(clouddns.NewDNSProvider),
	"cloudflare":       fromLego(cloudflare.NewDNSProvider),
	"cloudns":          fromLego(cloudns.NewDNSProvider),
	"cloudpress":       fromLego(cloudpress.NewDNSProvider),
	"cloudru":          fromLego(cloudru.NewDNSProvider),
	"com35":            fromLego(com35.NewDNSProvider),
	"connbyte":         fromLego(connbyte.NewDNSProvider),
	"conoha":           fromLego(conoha.NewDNSProvider),
	"conohav3":         fromLego(conohav3.NewDNSProvider),
	"constellix":       fromLego(constellix.NewDNSProvider),
	"corenetworks":     fromLego(corenetworks.NewDNSProvider),
	"cpanel":           fromLego(cpanel.NewDNSProvider),
	"curanet":          fromLego(curanet.NewDNSProvider),
	"czechia":          fromLego(czechia.NewDNSProvider),
	"dandomain":        fromLego(dandomain.NewDNSProvider),
	"ddnss":            fromLego(ddnss.NewDNSProvider),
	"derak":            fromLego(derak.NewDNSProvider),
	"desec":            fromLego(desec.NewDNSProvider),
	"digitalocean":     fromLego(digitalocean.NewDNSProvider),
	"dinahosting":      fromLego(dinahosting.NewDNSProvider),
	"directadmin":      fromLego(directadmin.NewDNSProvider),
	"dns51":            fromLego(dns51.NewDNSProvider),
	"dnscale":          fromLego(dnscale.NewDNSProvider),
	"dnsexit":          fromLego(dnsexit.NewDNSProvider),
	"dnshomede":        fromLego(dnshomede.NewDNSProvider),
	"dnsimple":         fromLego(dnsimple.NewDNSProvider),
	"dnsla":            fromLego(dnsla.NewDNSProvider),
	"dnsmadeeasy":      fromLego(dnsmadeeasy.NewDNSProvider),
	"dnsservices":      fromLego(dnsservices.NewDNSProvider),
	"dode":             fromLego(dode.NewDNSProvider),
	"domeneshop":       fromLego(domeneshop.NewDNSProvider),
	"dreamhost":        fromLego(dreamhost.NewDNSProvider),
	"duckdns":          fromLego(duckdns.NewDNSProvider),
	"dyn":              fromLego(dyn.NewDNSProvider),
	"dynadot":          fromLego(dynadot.NewDNSProvider),
	"dyndnsfree":       fromLego(dyndnsfree.NewDNSProvider),
	"dynu":             fromLego(dynu.NewDNSProvider),
	"easydns":          fromLego(easydns.NewDNSProvider),
	"edgecenter":       fromLego(edgecenter.NewDNSProvider),
	"efficientip":      fromLego(efficientip.NewDNSProvider),
	"epik":             fromLego(epik.NewDNSProvider),
	"eurodns":          fromLego(eurodns.NewDNSProvider),
	"euserv":           fromLego(euserv.NewDNSProvider),
	"excedo":           fromLego(excedo.NewDNSProvider),
	"f5xc":             fromLego(f5xc.NewDNSProvider),
	"feno":             fromLego(feno.NewDNSProvider),
	"fornex":           fromLego(fornex.NewDNSProvider),
	"freemyip":         fromLego(freemyip.NewDNSProvider),
	"gandi":            fromLego(gandi.NewDNSProvider),
	"gandiv5":          fromLego(gandiv5.NewDNSProvider),
	"gcore":            fromLego(gcore.NewDNSProvider),
	"gehirn":           fromLego(gehirn.NewDNSProvider),
	"gigahostno":       fromLego(gigahostno.NewDNSProvider),
	"glesys":           fromLego(glesys.NewDNSProvider),
	"gname":            fromLego(gname.NewDNSProvider),
	"godaddy":          fromLego(godaddy.NewDNSProvider),
	"godaddyv3":        fromLego(godaddyv3.NewDNSProvider),
	"gravity":          fromLego(gravity.NewDNSProvider),
	"hetzner":          fromLego(hetzner.NewDNSProvider),
	"hostingde":        fromLego(hostingde.NewDNSProvider),
	"hostinger":        fromLego(hostinger.NewDNSProvider),
	"hostingnl":        fromLego(hostingnl.NewDNSProvider),
	"hosttech":         fromLego(hosttech.NewDNSProvider),
	"hostup":           fromLego(hostup.NewDNSProvider),
	"httpnet":          fromLego(httpnet.NewDNSProvider),
	"hurricane":        fromLego(hurricane.NewDNSProvider),
	"hyperone":         fromLego(hyperone.NewDNSProvider),
	"iijdpf":           fromLego(iijdpf.NewDNSProvider),
	"infomaniak":       fromLego(infomaniak.NewDNSProvider),
	"internetbs":       fromLego(internetbs.NewDNSProvider),
	"inwx":             fromLego(inwx.NewDNSProvider),
	"ionos":            fromLego(ionos.NewDNSProvider),
	"ionoscloud":       fromLego(ionoscloud.NewDNSProvider),
	"ipv64":            fromLego(ipv64.NewDNSProvider),
	"ispconfig":        fromLego(ispconfig.NewDNSProvider),
	"ispconfigddns":    fromLego(ispconfigddns.NewDNSProvider),
	"jdcloud":          fromLego(jdcloud.NewDNSProvider),
	"joker":            fromLego(joker.NewDNSProvider),
	"katapult":         fromLego(katapult.NewDNSProvider),
	"keyhelp":          fromLego(keyhelp.NewDNSProvider),
	"leaseweb":         fromLego(leaseweb.NewDNSProvider),
	"liara":            fromLego(liara.NewDNSProvider),
	"limacity":         fromLego(limacity.NewDNSProvider),
	"liquidweb":        fromLego(liquidweb.NewDNSProvider),
	"loopia":           fromLego(loopia.NewDNSProvider),
	"luadns":           fromLego(luadns.NewDNSProvider),
	"mailinabox":       fromLego(mailinabox.NewDNSProvider),
	"manageengine":     fromLego(manageengine.NewDNSProvider),
	"manual":           fromLego(manual.NewDNSProvider),
	"metaname":         fromLego(metaname.NewDNSProvider),
	"metaregistrar":    fromLego(metaregistrar.NewDNSProvider),
	"mijnhost":         fromLego(mijnhost.NewDNSProvider),
	"mittwald":         fromLego(mittwald.NewDNSProvider),
	"myaddr":           fromLego(myaddr.NewDNSProvider),
	"mydnsjp":          fromLego(mydnsjp.NewDNSProvider),
	"mythicbeasts":     fromLego(mythicbeasts.NewDNSProvider),
	"namecheap":        fromLego(namecheap.NewDNSProvider),
	"namedotcom":       fromLego(namedotcom.NewDNSProvider),
	"namesilo":         fromLego(namesilo.NewDNSProvider),
	"namesurfer":       fromLego(namesurfer.NewDNSProvider),
	"nearlyfreespeech": fromLego(nearlyfreespeech.NewDNSProvider),
	"nederhost":        fromLego(nederhost.NewDNSProvider),
	"neodigit":         fromLego(neodigit.NewDNSProvider),
	"netcup":           fromLego(netcup.NewDNSProvider),
	"netcupv1":         fromLego(netcupv1.NewDNSProvider),
	"netlify":          fromLego(netlify.NewDNSProvider),
	"netnod":           fromLego(netnod.NewDNSProvider),
	"ngenix":           fromLego(ngenix.NewDNSProvider),
	"nicmanager":       fromLego(nicmanager.NewDNSProvider),
	"nicru":            fromLego(nicru.NewDNSProvider),
	"nifcloud":         fromLego(nifcloud.NewDNSProvider),
	"njalla":           fromLego(njalla.NewDNSProvider),
	"nodion":           fromLego(nodion.NewDNSProvider),
	"nordname":         fromLego(nordname.NewDNSProvider),
	"ns1":              fromLego(ns1.NewDNSProvider),
	"octenium":         fromLego(octenium.NewDNSProvider),
	"omglol":           fromLego(omglol.NewDNSProvider),
	"onecloudru":       fromLego(onecloudru.NewDNSProvider),
	"onlinenet":        fromLego(onlinenet.NewDNSProvider),
	"openprovider":     fromLego(openprovider.NewDNSProvider),
	"opusdns":          fromLego(opusdns.NewDNSProvider),
	"otc":              fromLego(otc.NewDNSProvider),
	"pdns":             fromLego(pdns.NewDNSProvider),
	"plesk":            fromLego(plesk.NewDNSProvider),
	"pointdns":         fromLego(pointdns.NewDNSProvider),
	"porkbun":          fromLego(porkbun.NewDNSProvider),
	"poweradmin":       fromLego(poweradmin.NewDNSProvider),
	"primedns":         fromLego(primedns.NewDNSProvider),
	"rackspace":        fromLego(rackspace.NewDNSProvider),
	"rage4":            fromLego(rage4.NewDNSProvider),
	"rainyun":          fromLego(rainyun.NewDNSProvider),
	"rcodezero":        fromLego(rcodezero.NewDNSProvider),
	"regfish":          fromLego(regfish.NewDNSProvider),
	"regru":            fromLego(regru.NewDNSProvider),
	"rimuhosting":      fromLego(rimuhosting.NewDNSProvider),
	"safedns":          fromLego(safedns.NewDNSProvider),
	"scaleway":         fromLego(scaleway.NewDNSProvider),
	"scannet":          fromLego(scannet.NewDNSProvider),
	"selectel":         fromLego(selectel.NewDNSProvider),
	"selectelv2":       fromLego(selectelv2.NewDNSProvider),
	"selfhostde":       fromLego(selfhostde.NewDNSProvider),
	"selfhostdev2":     fromLego(selfhostdev2.NewDNSProvider),
	"servercow":        fromLego(servercow.NewDNSProvider),
	"shellrent":        fromLego(shellrent.NewDNSProvider),
	"simply":           fromLego(simply.NewDNSProvider),
	"sonic":            fromLego(sonic.NewDNSProvider),
	"spaceship":        fromLego(spaceship.NewDNSProvider),
	"syse":             fromLego(syse.NewDNSProvider),
	"technitium":       fromLego(technitium.NewDNSProvider),
	"tele3":            fromLego(tele3.NewDNSProvider),
	"timewebcloud":     fromLego(timewebcloud.NewDNSProvider),
	"todaynic":         fromLego(todaynic.NewDNSProvider),
	"transip":          fromLego(transip.NewDNSProvider),
	"ultradns":         fromLego(ultradns.NewDNSProvider),
	"uniteddomains":    fromLego(uniteddomains.NewDNSProvider),
	"variomedia":       fromLego(variomedia.NewDNSProvider),
	"veesp":            fromLego(veesp.NewDNSProvider),
	"vegadns":          fromLego(vegadns.NewDNSProvider),
	"vercel":           fromLego(vercel.NewDNSProvider),
	"vinyldns":         fromLego(vinyldns.NewDNSProvider),
	"virtualname":      fromLego(virtualname.NewDNSProvider),
	"vkcloud":          fromLego(vkcloud.NewDNSProvider),
	"vscale":           fromLego(vscale.NewDNSProvider),
	"wannafind":        fromLego(wannafind.NewDNSProvider),
	"webglobe":         fromLego(webglobe.NewDNSProvider),
	"webnamesca":       fromLego(webnamesca.NewDNSProvider),
	"webnamesru":       fromLego(webnamesru.NewDNSProvider),
	"websupport":       fromLego(websupport.NewDNSProvider),
	"wedos":            fromLego(wedos.NewDNSProvider),
	"westcn":           fromLego(westcn.NewDNSProvider),
	"xinnet":           fromLego(xinnet.NewDNSProvider),
	"yandex":           fromLego(yandex.NewDNSProvider),
	"yandex360":        fromLego(yandex360.NewDNSProvider),
	"zilore":           fromLego(zilore.NewDNSProvider),
	"zoneedit":         fromLego(zoneedit.NewDNSProvider),
	"zoneee":           fromLego(zoneee.NewDNSProvider),
	"zonomi":           fromLego(zonomi.NewDNSProvider),

	// Configurations that name these providers must still load.
	"dnsmint": openClosed, "nexdns": openClosed, "stackpath": openClosed, "versio": openClosed,
}

// openClosed is the factory for a DNS service that has shut down.
func openClosed(context.Context) (challenge.Provider, error) {
	return nil, errors.New("the service has shut down: move the zone to another service, and change dnsChallenge.provider")
}
