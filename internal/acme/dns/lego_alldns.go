//go:build alldns

package dns

import (
	"github.com/go-acme/lego/v5/providers/dns/allinkl"
	"github.com/go-acme/lego/v5/providers/dns/alwaysdata"
	"github.com/go-acme/lego/v5/providers/dns/anexia"
	"github.com/go-acme/lego/v5/providers/dns/artfiles"
	"github.com/go-acme/lego/v5/providers/dns/arvancloud"
	"github.com/go-acme/lego/v5/providers/dns/autodns"
	"github.com/go-acme/lego/v5/providers/dns/beget"
	"github.com/go-acme/lego/v5/providers/dns/binarylane"
	"github.com/go-acme/lego/v5/providers/dns/bluecat"
	"github.com/go-acme/lego/v5/providers/dns/checkdomain"
	"github.com/go-acme/lego/v5/providers/dns/civo"
	"github.com/go-acme/lego/v5/providers/dns/clouddns"
	"github.com/go-acme/lego/v5/providers/dns/cloudns"
	"github.com/go-acme/lego/v5/providers/dns/cloudru"
	"github.com/go-acme/lego/v5/providers/dns/connbyte"
	"github.com/go-acme/lego/v5/providers/dns/conoha"
	"github.com/go-acme/lego/v5/providers/dns/conohav3"
	"github.com/go-acme/lego/v5/providers/dns/corenetworks"
	"github.com/go-acme/lego/v5/providers/dns/cpanel"
	"github.com/go-acme/lego/v5/providers/dns/curanet"
	"github.com/go-acme/lego/v5/providers/dns/czechia"
	"github.com/go-acme/lego/v5/providers/dns/dandomain"
	"github.com/go-acme/lego/v5/providers/dns/ddnss"
	"github.com/go-acme/lego/v5/providers/dns/dnsexit"
	"github.com/go-acme/lego/v5/providers/dns/dnshomede"
	"github.com/go-acme/lego/v5/providers/dns/dnsmadeeasy"
	"github.com/go-acme/lego/v5/providers/dns/dnsmint"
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
	"github.com/go-acme/lego/v5/providers/dns/epik"
	"github.com/go-acme/lego/v5/providers/dns/eurodns"
	"github.com/go-acme/lego/v5/providers/dns/f5xc"
	"github.com/go-acme/lego/v5/providers/dns/fornex"
	"github.com/go-acme/lego/v5/providers/dns/gandi"
	"github.com/go-acme/lego/v5/providers/dns/gcore"
	"github.com/go-acme/lego/v5/providers/dns/gehirn"
	"github.com/go-acme/lego/v5/providers/dns/glesys"
	"github.com/go-acme/lego/v5/providers/dns/godaddy"
	"github.com/go-acme/lego/v5/providers/dns/godaddyv3"
	"github.com/go-acme/lego/v5/providers/dns/gravity"
	"github.com/go-acme/lego/v5/providers/dns/hostingde"
	"github.com/go-acme/lego/v5/providers/dns/hostinger"
	"github.com/go-acme/lego/v5/providers/dns/hostingnl"
	"github.com/go-acme/lego/v5/providers/dns/hosttech"
	"github.com/go-acme/lego/v5/providers/dns/hostup"
	"github.com/go-acme/lego/v5/providers/dns/httpnet"
	"github.com/go-acme/lego/v5/providers/dns/hyperone"
	"github.com/go-acme/lego/v5/providers/dns/infomaniak"
	"github.com/go-acme/lego/v5/providers/dns/ionoscloud"
	"github.com/go-acme/lego/v5/providers/dns/ipv64"
	"github.com/go-acme/lego/v5/providers/dns/ispconfig"
	"github.com/go-acme/lego/v5/providers/dns/katapult"
	"github.com/go-acme/lego/v5/providers/dns/keyhelp"
	"github.com/go-acme/lego/v5/providers/dns/leaseweb"
	"github.com/go-acme/lego/v5/providers/dns/limacity"
	"github.com/go-acme/lego/v5/providers/dns/loopia"
	"github.com/go-acme/lego/v5/providers/dns/luadns"
	"github.com/go-acme/lego/v5/providers/dns/manageengine"
	"github.com/go-acme/lego/v5/providers/dns/metaregistrar"
	"github.com/go-acme/lego/v5/providers/dns/mijnhost"
	"github.com/go-acme/lego/v5/providers/dns/mittwald"
	"github.com/go-acme/lego/v5/providers/dns/myaddr"
	"github.com/go-acme/lego/v5/providers/dns/mydnsjp"
	"github.com/go-acme/lego/v5/providers/dns/mythicbeasts"
	"github.com/go-acme/lego/v5/providers/dns/namecheap"
	"github.com/go-acme/lego/v5/providers/dns/namesurfer"
	"github.com/go-acme/lego/v5/providers/dns/nederhost"
	"github.com/go-acme/lego/v5/providers/dns/neodigit"
	"github.com/go-acme/lego/v5/providers/dns/netcup"
	"github.com/go-acme/lego/v5/providers/dns/netlify"
	"github.com/go-acme/lego/v5/providers/dns/nexdns"
	"github.com/go-acme/lego/v5/providers/dns/ngenix"
	"github.com/go-acme/lego/v5/providers/dns/nicru"
	"github.com/go-acme/lego/v5/providers/dns/nifcloud"
	"github.com/go-acme/lego/v5/providers/dns/njalla"
	"github.com/go-acme/lego/v5/providers/dns/omglol"
	"github.com/go-acme/lego/v5/providers/dns/onecloudru"
	"github.com/go-acme/lego/v5/providers/dns/opusdns"
	"github.com/go-acme/lego/v5/providers/dns/otc"
	"github.com/go-acme/lego/v5/providers/dns/pdns"
	"github.com/go-acme/lego/v5/providers/dns/plesk"
	"github.com/go-acme/lego/v5/providers/dns/pointdns"
	"github.com/go-acme/lego/v5/providers/dns/primedns"
	"github.com/go-acme/lego/v5/providers/dns/rackspace"
	"github.com/go-acme/lego/v5/providers/dns/rage4"
	"github.com/go-acme/lego/v5/providers/dns/rcodezero"
	"github.com/go-acme/lego/v5/providers/dns/regru"
	"github.com/go-acme/lego/v5/providers/dns/safedns"
	"github.com/go-acme/lego/v5/providers/dns/scannet"
	"github.com/go-acme/lego/v5/providers/dns/selectel"
	"github.com/go-acme/lego/v5/providers/dns/selfhostde"
	"github.com/go-acme/lego/v5/providers/dns/selfhostdev2"
	"github.com/go-acme/lego/v5/providers/dns/servercow"
	"github.com/go-acme/lego/v5/providers/dns/shellrent"
	"github.com/go-acme/lego/v5/providers/dns/simply"
	"github.com/go-acme/lego/v5/providers/dns/sonic"
	"github.com/go-acme/lego/v5/providers/dns/spaceship"
	"github.com/go-acme/lego/v5/providers/dns/stackpath"
	"github.com/go-acme/lego/v5/providers/dns/syse"
	"github.com/go-acme/lego/v5/providers/dns/tele3"
	"github.com/go-acme/lego/v5/providers/dns/timewebcloud"
	"github.com/go-acme/lego/v5/providers/dns/variomedia"
	"github.com/go-acme/lego/v5/providers/dns/veesp"
	"github.com/go-acme/lego/v5/providers/dns/vercel"
	"github.com/go-acme/lego/v5/providers/dns/versio"
	"github.com/go-acme/lego/v5/providers/dns/virtualname"
	"github.com/go-acme/lego/v5/providers/dns/vscale"
	"github.com/go-acme/lego/v5/providers/dns/wannafind"
	"github.com/go-acme/lego/v5/providers/dns/webglobe"
	"github.com/go-acme/lego/v5/providers/dns/webnamesca"
	"github.com/go-acme/lego/v5/providers/dns/webnamesru"
	"github.com/go-acme/lego/v5/providers/dns/wedos"
	"github.com/go-acme/lego/v5/providers/dns/xinnet"
	"github.com/go-acme/lego/v5/providers/dns/yandex360"
	"github.com/go-acme/lego/v5/providers/dns/zoneedit"
	"github.com/go-acme/lego/v5/providers/dns/zoneee"
)

// moreProviders are the remaining lego providers that need no additional modules.
var moreProviders = map[string]factory{
	"allinkl":        openLego(allinkl.NewDNSProvider),
	"alwaysdata":     openLego(alwaysdata.NewDNSProvider),
	"anexia":         openLego(anexia.NewDNSProvider),
	"artfiles":       openLego(artfiles.NewDNSProvider),
	"arvancloud":     openLego(arvancloud.NewDNSProvider),
	"autodns":        openLego(autodns.NewDNSProvider),
	"beget":          openLego(beget.NewDNSProvider),
	"binarylane":     openLego(binarylane.NewDNSProvider),
	"bluecat":        openLego(bluecat.NewDNSProvider),
	"checkdomain":    openLego(checkdomain.NewDNSProvider),
	"civo":           openLego(civo.NewDNSProvider),
	"clouddns":       openLego(clouddns.NewDNSProvider),
	"cloudns":        openLego(cloudns.NewDNSProvider),
	"cloudru":        openLego(cloudru.NewDNSProvider),
	"connbyte":       openLego(connbyte.NewDNSProvider),
	"conoha":         openLego(conoha.NewDNSProvider),
	"conohav3":       openLego(conohav3.NewDNSProvider),
	"corenetworks":   openLego(corenetworks.NewDNSProvider),
	"cpanel":         openLego(cpanel.NewDNSProvider),
	"curanet":        openLego(curanet.NewDNSProvider),
	"czechia":        openLego(czechia.NewDNSProvider),
	"dandomain":      openLego(dandomain.NewDNSProvider),
	"ddnss":          openLego(ddnss.NewDNSProvider),
	"dnsexit":        openLego(dnsexit.NewDNSProvider),
	"dnshomede":      openLego(dnshomede.NewDNSProvider),
	"dnsmadeeasy":    openLego(dnsmadeeasy.NewDNSProvider),
	"dnsmint":        openLego(dnsmint.NewDNSProvider),
	"dnsservices":    openLego(dnsservices.NewDNSProvider),
	"dode":           openLego(dode.NewDNSProvider),
	"domeneshop":     openLego(domeneshop.NewDNSProvider),
	"domainnameshop": openLego(domeneshop.NewDNSProvider),
	"dreamhost":      openLego(dreamhost.NewDNSProvider),
	"duckdns":        openLego(duckdns.NewDNSProvider),
	"dyn":            openLego(dyn.NewDNSProvider),
	"dynadot":        openLego(dynadot.NewDNSProvider),
	"dyndnsfree":     openLego(dyndnsfree.NewDNSProvider),
	"dynu":           openLego(dynu.NewDNSProvider),
	"easydns":        openLego(easydns.NewDNSProvider),
	"edgecenter":     openLego(edgecenter.NewDNSProvider),
	"epik":           openLego(epik.NewDNSProvider),
	"eurodns":        openLego(eurodns.NewDNSProvider),
	"f5xc":           openLego(f5xc.NewDNSProvider),
	"fornex":         openLego(fornex.NewDNSProvider),
	"gandi":          openLego(gandi.NewDNSProvider),
	"gcore":          openLego(gcore.NewDNSProvider),
	"gehirn":         openLego(gehirn.NewDNSProvider),
	"glesys":         openLego(glesys.NewDNSProvider),
	"godaddy":        openLego(godaddy.NewDNSProvider),
	"godaddyv3":      openLego(godaddyv3.NewDNSProvider),
	"gravity":        openLego(gravity.NewDNSProvider),
	"hostingde":      openLego(hostingde.NewDNSProvider),
	"hostinger":      openLego(hostinger.NewDNSProvider),
	"hostingnl":      openLego(hostingnl.NewDNSProvider),
	"hosttech":       openLego(hosttech.NewDNSProvider),
	"hostup":         openLego(hostup.NewDNSProvider),
	"httpnet":        openLego(httpnet.NewDNSProvider),
	"hyperone":       openLego(hyperone.NewDNSProvider),
	"infomaniak":     openLego(infomaniak.NewDNSProvider),
	"ionoscloud":     openLego(ionoscloud.NewDNSProvider),
	"ipv64":          openLego(ipv64.NewDNSProvider),
	"ispconfig":      openLego(ispconfig.NewDNSProvider),
	"katapult":       openLego(katapult.NewDNSProvider),
	"keyhelp":        openLego(keyhelp.NewDNSProvider),
	"leaseweb":       openLego(leaseweb.NewDNSProvider),
	"limacity":       openLego(limacity.NewDNSProvider),
	"loopia":         openLego(loopia.NewDNSProvider),
	"luadns":         openLego(luadns.NewDNSProvider),
	"manageengine":   openLego(manageengine.NewDNSProvider),
	"metaregistrar":  openLego(metaregistrar.NewDNSProvider),
	"mijnhost":       openLego(mijnhost.NewDNSProvider),
	"mittwald":       openLego(mittwald.NewDNSProvider),
	"myaddr":         openLego(myaddr.NewDNSProvider),
	"mydnsjp":        openLego(mydnsjp.NewDNSProvider),
	"mythicbeasts":   openLego(mythicbeasts.NewDNSProvider),
	"namecheap":      openLego(namecheap.NewDNSProvider),
	"namesurfer":     openLego(namesurfer.NewDNSProvider),
	"nederhost":      openLego(nederhost.NewDNSProvider),
	"neodigit":       openLego(neodigit.NewDNSProvider),
	"netcup":         openLego(netcup.NewDNSProvider),
	"netlify":        openLego(netlify.NewDNSProvider),
	"nexdns":         openLego(nexdns.NewDNSProvider),
	"ngenix":         openLego(ngenix.NewDNSProvider),
	"nicru":          openLego(nicru.NewDNSProvider),
	"nifcloud":       openLego(nifcloud.NewDNSProvider),
	"njalla":         openLego(njalla.NewDNSProvider),
	"omglol":         openLego(omglol.NewDNSProvider),
	"onecloudru":     openLego(onecloudru.NewDNSProvider),
	"opusdns":        openLego(opusdns.NewDNSProvider),
	"otc":            openLego(otc.NewDNSProvider),
	"pdns":           openLego(pdns.NewDNSProvider),
	"plesk":          openLego(plesk.NewDNSProvider),
	"pointdns":       openLego(pointdns.NewDNSProvider),
	"primedns":       openLego(primedns.NewDNSProvider),
	"rackspace":      openLego(rackspace.NewDNSProvider),
	"rage4":          openLego(rage4.NewDNSProvider),
	"rcodezero":      openLego(rcodezero.NewDNSProvider),
	"regru":          openLego(regru.NewDNSProvider),
	"safedns":        openLego(safedns.NewDNSProvider),
	"scannet":        openLego(scannet.NewDNSProvider),
	"selectel":       openLego(selectel.NewDNSProvider),
	"selfhostde":     openLego(selfhostde.NewDNSProvider),
	"selfhostdev2":   openLego(selfhostdev2.NewDNSProvider),
	"servercow":      openLego(servercow.NewDNSProvider),
	"shellrent":      openLego(shellrent.NewDNSProvider),
	"simply":         openLego(simply.NewDNSProvider),
	"sonic":          openLego(sonic.NewDNSProvider),
	"spaceship":      openLego(spaceship.NewDNSProvider),
	"stackpath":      openLego(stackpath.NewDNSProvider),
	"syse":           openLego(syse.NewDNSProvider),
	"tele3":          openLego(tele3.NewDNSProvider),
	"timewebcloud":   openLego(timewebcloud.NewDNSProvider),
	"variomedia":     openLego(variomedia.NewDNSProvider),
	"veesp":          openLego(veesp.NewDNSProvider),
	"vercel":         openLego(vercel.NewDNSProvider),
	"versio":         openLego(versio.NewDNSProvider),
	"virtualname":    openLego(virtualname.NewDNSProvider),
	"vscale":         openLego(vscale.NewDNSProvider),
	"wannafind":      openLego(wannafind.NewDNSProvider),
	"webglobe":       openLego(webglobe.NewDNSProvider),
	"webnamesca":     openLego(webnamesca.NewDNSProvider),
	"webnamesru":     openLego(webnamesru.NewDNSProvider),
	"webnames":       openLego(webnamesru.NewDNSProvider),
	"wedos":          openLego(wedos.NewDNSProvider),
	"xinnet":         openLego(xinnet.NewDNSProvider),
	"yandex360":      openLego(yandex360.NewDNSProvider),
	"zoneedit":       openLego(zoneedit.NewDNSProvider),
	"zoneee":         openLego(zoneee.NewDNSProvider),
}
