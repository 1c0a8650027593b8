package plan

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// Middlewares that tell servers which client or request this is.

// clientCertPlan is a passTLSClientCert middleware.
type clientCertPlan struct{ options middleware.ClientCertOptions }

func clientCertPlanOf(p *config.PassTLSClientCert) clientCertPlan {
	o := middleware.ClientCertOptions{PEM: p.PEM}
	if i := p.Info; i != nil {
		o.Info, o.NotAfter, o.NotBefore, o.SANs, o.SerialNumber = true, i.NotAfter, i.NotBefore, i.Sans, i.SerialNumber
		if s := i.Subject; s != nil {
			o.Subject = middleware.NameParts{
				CommonName: s.CommonName, Country: s.Country, DomainComponent: s.DomainComponent, Locality: s.Locality,
				Organization: s.Organization, OrganizationalUnit: s.OrganizationalUnit, Province: s.Province, SerialNumber: s.SerialNumber,
			}
		}
		if s := i.Issuer; s != nil {
			o.Issuer = middleware.NameParts{
				CommonName: s.CommonName, Country: s.Country, DomainComponent: s.DomainComponent, Locality: s.Locality,
				Organization: s.Organization, Province: s.Province, SerialNumber: s.SerialNumber,
			}
		}
	}
	return clientCertPlan{o}
}

func (p clientCertPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.PassTLSClientCert(name, p.options), nil
}

type requestIDPlan struct {
	header      string
	trustClient bool // keep an ID that the client sent
}

func (p requestIDPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.RequestID(name, p.header, p.trustClient), nil
}
