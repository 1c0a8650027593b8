package provider

import (
	"fmt"
	"hash/fnv"
	"math"
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// Tags converts the tags of services to labels. The tag PREFIX.KEY=VALUE becomes the label traefik.KEY.
type Tags struct {
	Provider        string // prefix of the provider's own labels, such as nomad in nomad.canary
	Prefix          string
	Constraint      func(tags map[string]string) bool // see ParseTagConstraint; nil selects all services
	HiddenByDefault bool                              // use only services with the tag PREFIX.enable=true
}

// MayUse reports whether any instance of a service may be selected, given the tags of all its instances.
func (t *Tags) MayUse(tags []string) bool {
	return !t.HiddenByDefault || labelValue(t.labels(tags), "enable") != ""
}

// Object returns an instance of a service without its address. ok is false if the constraint excludes it.
func (t *Tags) Object(service string, tags []string) (o Object, ok bool) {
	if t.Constraint != nil {
		set := make(map[string]string, len(tags))
		for _, tag := range tags {
			set[tag] = ""
		}
		if !t.Constraint(set) {
			return Object{}, false
		}
	}
	o = Object{Base: Normalized(service), Labels: t.labels(tags)}
	// A canary's tags usually differ, so it must not share the default router of the other instances.
	if t.Flag(&o, "canary", false) {
		sum := fnv.New64()
		for _, tag := range slices.Sorted(slices.Values(tags)) {
			fmt.Fprintln(sum, tag)
		}
		o.Base += fmt.Sprintf("-%d", sum.Sum64())
	}
	return o, true
}

// Flag returns the value of one of the provider's own tags, such as traefik.nomad.canary.
func (t *Tags) Flag(o *Object, name string, otherwise bool) bool {
	on, err := isTrue(labelValue(o.Labels, t.Provider+"."+name))
	return on || (err != nil && otherwise)
}

// labels converts tags to labels. It ignores the tags of other programs.
func (t *Tags) labels(tags []string) map[string]string {
	labels := make(map[string]string)
	for _, tag := range tags {
		name, value, ok := strings.Cut(tag, "=")
		name = strings.TrimSpace(name)
		if end := strings.IndexAny(name+" ", " :"); !ok && MayRestrict(name[:end]) {
			name, ok = name[:end]+" (without =)", true // an unknown key blocks the routers; the rest may be secret
		}
		switch {
		case !ok:
		case hasPrefixFold(name, t.Prefix+"."):
			labels["traefik."+name[len(t.Prefix)+1:]] = strings.TrimSpace(value)
		case hasPrefixFold(name, "weir."):
			labels[name] = strings.TrimSpace(value)
		}
	}
	return labels
}

// labelValue returns the value of the label weir.NAME, or else traefik.NAME, without regard to case.
func labelValue(labels map[string]string, name string) string {
	for _, prefix := range []string{"weir.", "traefik."} {
		for label, value := range labels {
			if strings.EqualFold(label, prefix+name) {
				return value
			}
		}
	}
	return ""
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// Normalized replaces each run of characters other than letters and digits with a hyphen, as Traefik does in names.
func Normalized(name string) string {
	other := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }
	return strings.Join(strings.FieldsFunc(name, other), "-")
}

// SetAddress sets an instance's IP address or host name, and its port for both TCP and UDP. Port 0 means unknown.
func (o *Object) SetAddress(host string, port int) {
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	switch {
	case err == nil:
		o.Networks = []Network{{Addr: addr}}
	case isHostName(host):
		o.Networks = []Network{{Host: host}}
	default:
		o.Fault = fmt.Sprintf("its address %q is neither an IP address nor a host name", host)
	}
	if port > 0 && port <= math.MaxUint16 {
		o.Ports = []Port{{Number: uint16(port)}, {Number: uint16(port), UDP: true}}
	}
}

func isHostName(name string) bool {
	name = strings.TrimSuffix(name, ".")
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, func(r rune) bool {
			return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
		}) {
			return false
		}
	}
	return len(name) <= 253
}
