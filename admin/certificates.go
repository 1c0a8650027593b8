package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Certificate is a certificate that weir presents to clients.
type Certificate struct {
	Names       []string         `json:"names"`  // DNS names and addresses
	Issuer      string           `json:"issuer"` // distinguished name of the authority
	NotBefore   time.Time        `json:"notBefore"`
	NotAfter    time.Time        `json:"notAfter"`
	Key         string           `json:"key"`            // algorithm and size of the public key, such as ECDSA P-256
	Fingerprint string           `json:"fingerprint"`    // SHA-256 of the certificate in hexadecimal
	File        string           `json:"file,omitempty"` // empty = not from a file
	Default     bool             `json:"default"`        // for clients that ask for no name, or for one without a certificate
	Routers     []CertificateUse `json:"routers"`        // routers for hosts of this certificate

	// The following are of certificates that weir gets itself. One that is not here yet has no times, key and fingerprint.
	Resolver  string     `json:"resolver,omitempty"`  // in certificatesResolvers
	NextOrder *time.Time `json:"nextOrder,omitempty"` // when it is renewed, or the next attempt begins
	Error     string     `json:"error,omitempty"`     // of the last attempt
	FailedAt  time.Time  `json:"failedAt,omitzero"`   // when the last attempt failed; zero if it did not
}

// CertificateUse is a router whose clients may get a certificate.
type CertificateUse struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"`
}

// certificates lists the certificates, the next to expire first.
func (s *Server) certificates(w http.ResponseWriter, r *http.Request) {
	if s.o.Certificates == nil {
		replyError(w, http.StatusNotImplemented, "certificates are not available")
		return
	}
	replyList(w, r, s.o.Certificates())
}

// Certificates fetches the certificates for clients, the next to expire first.
func (c *Client) Certificates(ctx context.Context) ([]Certificate, error) {
	return get[[]Certificate](ctx, c, "/api/v1/certificates")
}

// RenewCertificates is the body of a request to renew ACME certificates now. Exactly one field must be set.
type RenewCertificates struct {
	Names []string `json:"names,omitempty"` // selects the certificates that cover these names
	All   bool     `json:"all,omitempty"`
}

func (s *Server) renewCertificates(w http.ResponseWriter, r *http.Request) {
	var want RenewCertificates
	switch err := decodeStrict(r.Body, &want); {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"names": [...]} or {"all": true}: `+err.Error())
	case want.All == (len(want.Names) > 0):
		replyError(w, http.StatusBadRequest, "set either names or all")
	case s.o.RenewCertificates == nil:
		replyError(w, http.StatusNotImplemented, "renewing certificates is not available")
	default:
		list, err := s.o.RenewCertificates(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		replyJSON(w, http.StatusOK, notNil(list))
	}
}

// RenewCertificates starts to renew ACME certificates, and returns them as they were before. It does not wait: a
// renewal has ended when Certificates shows another Fingerprint or a later FailedAt.
func (c *Client) RenewCertificates(ctx context.Context, want RenewCertificates) (list []Certificate, err error) {
	err = c.do(ctx, http.MethodPost, "/api/v1/certificates/renew", want, &list)
	return list, err
}

// certificateHeading has the column names for certificateRow.
const certificateHeading = "NAMES\tEXPIRES\tIN\tRENEWAL\tFILE\tROUTERS\tISSUER\tLAST ERROR"

func certificateRow(v *Certificate, now time.Time) []string {
	names := strings.Join(v.Names, " ")
	if v.Default {
		names = strings.TrimSpace(names + " (default)")
	}
	var routers []string
	for _, r := range v.Routers {
		routers = append(routers, r.Name)
	}
	expires, left, renewal := "-", "not here yet", "-"
	if !v.NotAfter.IsZero() {
		expires, left = v.NotAfter.UTC().Format(time.RFC3339), remaining(v.NotAfter.Sub(now))
	}
	if v.NextOrder != nil {
		renewal = remaining(max(v.NextOrder.Sub(now), time.Minute))
	}
	return []string{
		orDash(names), expires, left, renewal, orDash(v.File), orDash(strings.Join(routers, " ")), orDash(v.Issuer), orDash(v.Error),
	}
}

// remaining formats the time until something expires, in days unless it is soon.
func remaining(left time.Duration) string {
	switch {
	case left <= 0:
		return "expired"
	case left < 48*time.Hour:
		return left.Truncate(time.Minute).String()
	}
	return fmt.Sprintf("%d days", left/(24*time.Hour))
}
