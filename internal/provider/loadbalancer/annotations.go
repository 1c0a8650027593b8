package loadbalancer

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const (
	prefix           = "weirlb.github.io/"
	rangesAnnotation = "service.beta.kubernetes.io/load-balancer-source-ranges"
	kubeVIPAddresses = "kube-vip.io/loadbalancerIPs"
)

// The annotations for one setting, in order of precedence.
var (
	addressAnnotations = []string{
		prefix + "addresses", "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs",
		kubeVIPAddresses,
	}
	poolAnnotations    = []string{prefix + "pool", "metallb.io/address-pool", "metallb.universe.tf/address-pool"}
	sharingAnnotations = []string{
		prefix + "sharing-key", "metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip",
	}
)

// balancerKeys maps the annotations of proxy mode to the keys of a load balancer. Package config lets this provider set
// holdFor and passwordFile, so annotations must not be able to name keys freely.
var balancerKeys = map[string]string{
	"strategy":              "strategy",
	"hold-for":              "holdFor",
	"proxy-protocol":        "serversTransport.proxyProtocol.version",
	"health-check":          "healthCheck.type",
	"health-check-database": "healthCheck.database",
	"health-check-expect":   "healthCheck.expect",
	"health-check-interval": "healthCheck.interval",
	"health-check-max-lag":  "healthCheck.maxLag",
	"health-check-name":     "healthCheck.name",
	"health-check-password": "healthCheck.passwordFile",
	"health-check-path":     "healthCheck.path",
	"health-check-port":     "healthCheck.port",
	"health-check-role":     "healthCheck.role",
	"health-check-send":     "healthCheck.send",
	"health-check-timeout":  "healthCheck.timeout",
	"health-check-user":     "healthCheck.user",
}

// minimums keep the author of one Service from loading every node with health checks.
var minimums = map[string]time.Duration{
	"health-check-interval": 500 * time.Millisecond,
	"health-check-timeout":  100 * time.Millisecond,
}

// bounded raises the value of a setting to its minimum. Package config rejects malformed values.
func bounded(setting, value string) string {
	least, limited := minimums[setting]
	if d, err := time.ParseDuration(value); limited && err == nil && d < least {
		return least.String()
	}
	return value
}

// annotation returns the first value that one of the keys has.
func (s *service) annotation(keys ...string) string {
	for _, key := range keys {
		if value := strings.TrimSpace(s.Metadata.Annotations[key]); value != "" {
			return value
		}
	}
	return ""
}

// portAnnotation returns a setting of proxy mode. NAME.PORT takes precedence over NAME, even if it is empty.
func (s *service) portAnnotation(name string, p servicePort) string {
	if value, ok := s.Metadata.Annotations[prefix+name+"."+p.Name]; ok {
		return bounded(name, value)
	}
	return bounded(name, s.Metadata.Annotations[prefix+name])
}

// proxies reports whether weir carries the traffic of a Service.
func (o *Options) proxies(s *service) bool {
	return o.Node == "" || s.annotation(prefix+"mode") == "proxy"
}

// names reports whether the annotation for addresses has an address, even if the request as a whole is invalid.
func (s *service) names(ip netip.Addr) bool {
	return slices.ContainsFunc(strings.Split(s.annotation(addressAnnotations...), ","), func(text string) bool {
		named, err := parseAddr(text)
		return err == nil && named == ip
	})
}

// requested returns the addresses that a Service asks for, at most one for each family.
func (s *service) requested() (all []netip.Addr, _ error) {
	list := cmp.Or(s.annotation(addressAnnotations...), s.Spec.LoadBalancerIP)
	if list == "" {
		return nil, nil
	}
	for text := range strings.SplitSeq(list, ",") {
		switch ip, err := parseAddr(text); {
		case err != nil:
			return nil, fmt.Errorf("the requested address %.64q is not an IP address", text)
		case ip.IsUnspecified():
			return nil, fmt.Errorf("%s requests an address by DHCP, which weir does not support; remove the request", ip)
		case !slices.Contains(s.Spec.IPFamilies, familyOf(ip)):
			return nil, fmt.Errorf("%s is requested, but spec.ipFamilies lacks %s", ip, familyOf(ip))
		case inFamily(all, familyOf(ip)).IsValid():
			return nil, fmt.Errorf("more than one %s address is requested", familyOf(ip))
		default:
			all = append(all, ip)
		}
	}
	return all, nil
}

// sourceRanges returns the networks of the allowed clients, or nil if all clients are allowed.
func (s *service) sourceRanges() (all []netip.Prefix, _ error) {
	list := s.Spec.LoadBalancerSourceRanges
	if text := s.annotation(rangesAnnotation); len(list) == 0 && text != "" {
		list = strings.Split(text, ",")
	}
	for _, text := range list {
		network, err := netip.ParsePrefix(strings.TrimSpace(text))
		if err != nil || network.Addr().Is4In6() {
			return nil, fmt.Errorf("the source range %.64q is not a network such as 192.0.2.0/24", text)
		}
		all = append(all, network.Masked())
	}
	return all, nil
}
