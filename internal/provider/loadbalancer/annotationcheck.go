package loadbalancer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

var (
	foreignDomains = []string{"metallb.io", "metallb.universe.tf", "kube-vip.io"}
	// foreignRecords are the annotations that MetalLB and kube-vip write themselves. They request nothing.
	foreignRecords        = []string{"ip-allocated-from-pool", "vipHost", "active-endpoint", "active-endpoint-ipv6"}
	allocationAnnotations = slices.Concat(addressAnnotations, poolAnnotations, sharingAnnotations)
)

// checkAnnotations returns an error that names the annotations which do not take effect as written.
func (o *Options) checkAnnotations(s *service) error {
	var faults, unsupported []string
	for _, key := range slices.Sorted(maps.Keys(s.Metadata.Annotations)) {
		switch domain, name, _ := strings.Cut(key, "/"); {
		case slices.Contains(allocationAnnotations, key):
		case strings.HasPrefix(key, prefix):
			if fault := o.annotationFault(s, name); fault != "" {
				faults = append(faults, "the annotation "+key+" "+fault)
			}
		case slices.Contains(foreignDomains, domain) && !slices.Contains(foreignRecords, name):
			unsupported = append(unsupported, key)
		}
	}
	if len(unsupported) > 0 {
		faults = append(faults, "weir does not support these annotations, and ignores them: "+strings.Join(unsupported, ", "))
	}
	faults = append(faults, s.overridden()...)
	if len(faults) == 0 {
		return nil
	}
	return errors.New(shortened(strings.Join(faults, "; ")))
}

// annotationFault returns what is wrong with an annotation for the mode or for proxy mode, or "".
func (o *Options) annotationFault(s *service, name string) string {
	setting, port, forPort := strings.Cut(name, ".")
	switch value := s.annotation(prefix + name); {
	case name == "mode" && (value == "proxy" || (value == "announce" && o.Node != "")):
	case name == "mode":
		return "must be proxy, or announce if weir runs on the Nodes"
	case balancerKeys[setting] == "":
		return "is unknown; check its spelling"
	case forPort && !slices.ContainsFunc(s.Spec.Ports, func(p servicePort) bool { return p.Name == port }):
		return "names no port of the Service"
	case !o.proxies(s):
		return "has no effect without " + prefix + "mode: proxy"
	case bounded(setting, value) != value:
		return fmt.Sprintf("is below the minimum, so weir uses %s", minimums[setting])
	}
	return ""
}

// overridden describes the settings that contradict a setting with precedence.
func (s *service) overridden() (faults []string) {
	for _, keys := range [][]string{addressAnnotations, poolAnnotations, sharingAnnotations} {
		set := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return s.annotation(key) == "" })
		for _, key := range set {
			if s.annotation(key) != s.annotation(set[0]) {
				faults = append(faults, "the annotation "+key+" is ignored, because "+set[0]+" takes precedence")
			}
		}
	}
	ip, _ := parseAddr(s.Spec.LoadBalancerIP) // no annotation names the zero address
	if s.Spec.LoadBalancerIP != "" && s.annotation(addressAnnotations...) != "" && !s.names(ip) {
		faults = append(faults, "spec.loadBalancerIP is ignored, because an annotation requests another address")
	}
	return faults
}
