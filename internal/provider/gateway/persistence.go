package gateway

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// Persistence configures the sticky sessions of a rule.
type Persistence struct {
	SessionName     string `json:"sessionName"`
	Type            string `json:"type"`
	AbsoluteTimeout string `json:"absoluteTimeout"`
	IdleTimeout     string `json:"idleTimeout"`
	CookieConfig    struct {
		LifetimeType string `json:"lifetimeType"`
	} `json:"cookieConfig"`
}

// cookieKey returns a key for sticky cookies that all weir pods share, and that clients do not know.
func cookieKey(m *kubernetes.Metadata) string {
	key, _ := digest([]string{m.UID, m.Key()})
	return key
}

// serviceCookie returns the cookie that selects a Service, next to the cookie that selects a pod. pod may be nil.
func serviceCookie(pod *dynamic.Sticky) *dynamic.Sticky {
	if pod == nil {
		return nil
	}
	own := *pod
	own.Cookie.Name += "-service"
	return &own
}

// sticky returns the cookie for a rule's pods, or nil.
func (x *httpRule) sticky() *dynamic.Sticky {
	p := x.Persistence
	if p == nil {
		return nil
	}
	if cmp.Or(p.Type, "Cookie") != "Cookie" {
		x.refuse(x.route, x.index, "sessionPersistence has no effect: weir has only the type Cookie")
		return nil
	}
	id, _ := digest(x.name)
	c := dynamic.Cookie{
		Name: cmp.Or(p.SessionName, "_"+id[:8]), HTTPOnly: true, SecureOverHTTPS: true,
		Key: cookieKey(&x.route.Metadata),
	}
	permanent := p.CookieConfig.LifetimeType == "Permanent"
	if permanent {
		c.MaxAge = strconv.Itoa(max(1, int(parseTimeout(p.AbsoluteTimeout).Seconds())))
	}
	if p.IdleTimeout != "" || (p.AbsoluteTimeout != "" && !permanent) {
		x.refuse(x.route, x.index,
			"the session's timeout has no effect: use absoluteTimeout with lifetimeType Permanent")
	}
	return &dynamic.Sticky{Cookie: c}
}

// makeSticky replaces the backends' services with copies that set a cookie. Other rules may use the originals.
func (x *httpRule) makeSticky(all []share, cookie *dynamic.Sticky) {
	for i := range all {
		if p, ok := x.httpPool(all[i].name); ok {
			settings := *p.settings
			settings.Sticky = cookie
			at := "http.services." + x.name + "/" + strings.TrimPrefix(p.path, "http.services.")
			all[i].name = x.pool(at, p.service, p.port, settings)
		}
	}
}

// httpPool finds the pool of an HTTP service by its full name.
func (t *translator) httpPool(name string) (pool, bool) {
	path := "http.services." + strings.TrimSuffix(name, "@"+t.provider)
	if p := t.pools[path]; p != nil {
		return *p, true
	}
	return pool{}, false
}
