package middleware

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
)

// ClientCertOptions select what is forwarded of a client's certificates.
type ClientCertOptions struct {
	PEM             bool // the whole certificate, in X-Forwarded-Tls-Client-Cert
	Info            bool // the fields selected below, in X-Forwarded-Tls-Client-Cert-Info
	NotAfter        bool
	NotBefore       bool
	SANs            bool
	SerialNumber    bool
	Subject, Issuer NameParts
}

// NameParts select attributes of a subject or issuer name (RFC 4519).
type NameParts struct {
	CommonName, Country, DomainComponent, Locality, Organization, OrganizationalUnit, Province, SerialNumber bool
}

// PassTLSClientCert returns a middleware that forwards the client's certificates to the backend, in
// X-Forwarded-Tls-Client-Cert and X-Forwarded-Tls-Client-Cert-Info. Without a client certificate it adds nothing.
func PassTLSClientCert(name string, o ClientCertOptions) *exchange.Middleware {
	return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
		state, ok := x.TLS()
		if !ok || len(state.PeerCertificates) == 0 {
			return exchange.Next
		}
		if o.setFields(x.Head(), state.PeerCertificates) != nil { // a missing field would mean that there is no certificate
			x.SetDetail("long-head")
			x.Reject(431, accesslog.BadRequest)
			return exchange.Answered
		}
		return exchange.Next
	}}
}

// setFields adds the header fields.
func (o ClientCertOptions) setFields(h *head.Head, certs []*x509.Certificate) error {
	var whole, parts []string
	for _, c := range certs {
		whole = append(whole, base64.StdEncoding.EncodeToString(c.Raw)) // PEM without BEGIN, END and line breaks
		parts = append(parts, o.info(c))
	}
	if o.PEM {
		if err := h.Set(head.XForwardedTLSClientCert.String(), strings.Join(whole, ",")); err != nil {
			return err
		}
	}
	if !o.Info {
		return nil
	}
	return h.Set(head.XForwardedTLSClientCertInfo.String(), url.QueryEscape(strings.Join(parts, ",")))
}

// info describes one certificate: name="value" pairs separated by semicolons.
func (o ClientCertOptions) info(c *x509.Certificate) string {
	var fields []string
	add := func(when bool, name, value string) {
		if when && value != "" {
			fields = append(fields, name+`="`+value+`"`)
		}
	}
	add(true, "Subject", o.Subject.format(&c.Subject))
	add(true, "Issuer", o.Issuer.format(&c.Issuer))
	if c.SerialNumber != nil {
		add(o.SerialNumber, "SerialNumber", c.SerialNumber.String())
	}
	add(o.NotBefore, "NB", strconv.FormatInt(c.NotBefore.Unix(), 10))
	add(o.NotAfter, "NA", strconv.FormatInt(c.NotAfter.Unix(), 10))
	add(o.SANs, "SAN", strings.Join(altNames(c), ","))
	return strings.Join(fields, ";")
}

var domainComponent = []int{0, 9, 2342, 19200300, 100, 1, 25} // RFC 4519 section 2.4; read-only

// format returns the selected attributes of a name, in Traefik's order.
func (p NameParts) format(n *pkix.Name) string {
	var parts []string
	add := func(when bool, key string, values ...string) {
		for _, v := range values {
			if when && v != "" {
				parts = append(parts, key+"="+escapeAttribute(v))
			}
		}
	}
	for _, a := range n.Names {
		if a.Type.Equal(domainComponent) {
			add(p.DomainComponent, "DC", fmt.Sprint(a.Value))
		}
	}
	add(p.Country, "C", n.Country...)
	add(p.Province, "ST", n.Province...)
	add(p.Locality, "L", n.Locality...)
	add(p.Organization, "O", n.Organization...)
	add(p.OrganizationalUnit, "OU", n.OrganizationalUnit...)
	add(p.SerialNumber, "SN", n.SerialNumber)
	add(p.CommonName, "CN", n.CommonName)
	return strings.Join(parts, ",")
}

var inQuotes = strings.NewReplacer(`"`, `\22`, `\`, `\5C`) // as in RFC 4514 section 2.4

// escapeAttribute keeps an attribute, which the client may have chosen, from looking like several: it has no quotes, and no
// "=" after a comma. Other commas stay, as in Traefik.
func escapeAttribute(v string) string {
	v = inQuotes.Replace(v)
	if first, rest, ok := strings.Cut(v, ","); ok {
		return first + "," + strings.ReplaceAll(rest, "=", `\3D`)
	}
	return v
}

// altNames returns the alternative names of the certificate, without quotes and commas.
func altNames(c *x509.Certificate) []string {
	var names []string
	names = append(names, c.DNSNames...)
	names = append(names, c.EmailAddresses...)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	for _, u := range c.URIs {
		names = append(names, u.String())
	}
	for i, n := range names {
		names[i] = strings.ReplaceAll(inQuotes.Replace(n), ",", `\2C`)
	}
	return names
}
