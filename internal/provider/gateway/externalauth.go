package gateway

import (
	"net"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/variable"
)

// ExternalAuth is the filter that delegates authorization to a Service.
type ExternalAuth struct {
	Protocol   string           `json:"protocol"`
	BackendRef BackendReference `json:"backendRef"`
	HTTP       struct {
		Path            string   `json:"path"`
		RequestHeaders  []string `json:"allowedHeaders"`
		ResponseHeaders []string `json:"allowedResponseHeaders"`
	} `json:"http"`
	ForwardBody struct {
		MaxSize int `json:"maxSize"`
	} `json:"forwardBody"`
}

// externalAuth returns the middleware for a filter. If the Service is unusable, it responds with 500.
func (x *httpRule) externalAuth(f *ExternalAuth, parents []*parent) dynamic.Middleware {
	failing := dynamic.RequestRules(dynamic.RequestRule{Status: 500})
	name, problem := x.backend(x.route, &f.BackendRef, parents)
	p, found := x.httpPool(name)
	if !problem.ok() || !found {
		return failing
	}
	address, t := serviceAddress(x.translator, p), p.settings.Transport
	if address == "" || (t != nil && len(t.PeerCertSANs) > 0) {
		x.refuse(x.route, x.index, "the Service for ExternalAuth has no address, or a BackendTLSPolicy with "+
			"subjectAltNames; requests get 500")
		return failing
	}
	address += variable.Quote(strings.TrimRight("/"+strings.TrimLeft(f.HTTP.Path, "/"), "/")) + "{uri}"
	auth := &dynamic.ForwardAuth{
		Address: "http://" + address, Variables: true, Protocol: "envoy", PreserveMethod: true, PreserveLocation: true,
		AuthRequestHeaders:  append([]string{"Authorization"}, f.HTTP.RequestHeaders...),
		AuthResponseHeaders: f.HTTP.ResponseHeaders, SetRequestHeaders: map[string]string{"Host": "{hostPort}"},
		ForwardBody: f.ForwardBody.MaxSize > 0, MaxBodySize: f.ForwardBody.MaxSize,
	}
	if len(auth.AuthResponseHeaders) == 0 {
		auth.AuthResponseHeaders = []string{"*"}
	}
	if t != nil {
		auth.Address, auth.ServerName = "https://"+address, *t.ServerName
		auth.TLS = &dynamic.ClientTLS{CA: strings.Join(t.RootCAs, "\n")}
		for _, pair := range t.Certificates {
			auth.TLS.Cert, auth.TLS.Key = pair.CertFile, pair.KeyFile
		}
	}
	return dynamic.Middleware{ForwardAuth: auth}
}

// serviceAddress returns the cluster IP and port of a Service, or one endpoint of a headless Service, or "".
func serviceAddress(t *translator, p pool) string {
	if ip := p.service.Spec.ClusterIP; ip != "" && ip != "None" {
		return net.JoinHostPort(ip, strconv.Itoa(p.port.Port))
	}
	t.deps.read(endpointsFact.of(p.service.Metadata.Key()))
	for _, e := range t.endpoints(p.service, p.port) {
		if !e.terminating {
			return e.address
		}
	}
	return ""
}
