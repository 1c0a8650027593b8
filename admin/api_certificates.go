package admin

import "time"

// Certificate is a certificate that weir presents to clients.
type Certificate struct {
	Names       []string         `json:"names"`  // DNS names and addresses
	Issuer      string           `json:"issuer"` // distinguished name of the authority
	NotBefore   time.Time        `json:"notBefore"`
	NotAfter    time.Time        `json:"notAfter"`
	Key         string           `json:"key"`            // algorithm and size of the public key, such as ECDSA P-256
	Fingerprint string           `json:"fingerprint"`    // SHA-256 of the certificate in hexadecimal
	File        string           `json:"file,omitempty"` // empty = not from a file
	Default     bool             `json:"default"`        // served if no certificate matches the server name
	Routers     []CertificateUse `json:"routers"`        // routers for hosts of this certificate

	// The remaining fields apply to ACME certificates. A pending certificate has no dates, key or fingerprint.
	Resolver  string     `json:"resolver,omitempty"`  // in certificatesResolvers
	NextOrder *time.Time `json:"nextOrder,omitempty"` // when it is renewed, or the next attempt begins
	Error     string     `json:"error,omitempty"`     // why the last attempt failed
	FailedAt  time.Time  `json:"failedAt,omitzero"`   // when the last attempt failed; zero if it did not
}

// CertificateUse is a router whose clients may get a certificate.
type CertificateUse struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"`
}

// RenewCertificates is the body of a request to renew ACME certificates now. Exactly one field must be set.
type RenewCertificates struct {
	Names []string `json:"names,omitempty"` // selects the certificates that cover these names
	All   bool     `json:"all,omitempty"`
}

// CertificateExpiry is the expiry date of a certificate.
type CertificateExpiry struct {
	File string // path of the certificate
	Name string // its DNS names and addresses, separated by spaces
	At   time.Time
}
