package config

// ContentType sets the Content-Type of responses without one.
type ContentType struct {
	AutoDetect bool `yaml:"autoDetect" provider:"yes" doc:"Accepted for compatibility with Traefik; false disables the middleware."`
}

func (t *ContentType) setDefaults() { t.AutoDetect = true }

// PassTLSClientCert passes the client certificate to servers in request headers.
type PassTLSClientCert struct {
	PEM  bool               `yaml:"pem" provider:"yes" doc:"Send the certificates in X-Forwarded-Tls-Client-Cert: PEM without line breaks and delimiters, separated by commas."`
	Info *TLSClientCertInfo `yaml:"info" provider:"yes" doc:"Certificate fields to send in X-Forwarded-Tls-Client-Cert-Info, URL-encoded."`
}

func (p *PassTLSClientCert) check(c *checker, at string) {
	if !p.PEM && p.Info == nil {
		c.fail(at, "sends nothing", "write pem: true or info")
	}
}

// TLSClientCertInfo selects fields of a certificate.
type TLSClientCertInfo struct {
	NotAfter     bool                  `yaml:"notAfter" provider:"yes" doc:"End of validity, as Unix time."`
	NotBefore    bool                  `yaml:"notBefore" provider:"yes" doc:"Start of validity, as Unix time."`
	Sans         bool                  `yaml:"sans" provider:"yes" doc:"Subject alternative names: DNS names, email addresses, IP addresses and URIs."`
	SerialNumber bool                  `yaml:"serialNumber" provider:"yes" doc:"Serial number."`
	Subject      *TLSClientCertSubject `yaml:"subject" provider:"yes" doc:"Fields of the subject."`
	Issuer       *TLSClientCertIssuer  `yaml:"issuer" provider:"yes" doc:"Fields of the issuer."`
}

// TLSClientCertIssuer selects fields of the issuer name.
type TLSClientCertIssuer struct {
	CommonName      bool `yaml:"commonName" provider:"yes" doc:"Common name, CN."`
	Country         bool `yaml:"country" provider:"yes" doc:"Country, C."`
	DomainComponent bool `yaml:"domainComponent" provider:"yes" doc:"Domain components, DC."`
	Locality        bool `yaml:"locality" provider:"yes" doc:"Locality, L."`
	Organization    bool `yaml:"organization" provider:"yes" doc:"Organization, O."`
	Province        bool `yaml:"province" provider:"yes" doc:"Province, ST."`
	SerialNumber    bool `yaml:"serialNumber" provider:"yes" doc:"Serial number, SN."`
}

// TLSClientCertSubject selects fields of the subject name.
type TLSClientCertSubject struct {
	CommonName         bool `yaml:"commonName" provider:"yes" doc:"Common name, CN."`
	Country            bool `yaml:"country" provider:"yes" doc:"Country, C."`
	DomainComponent    bool `yaml:"domainComponent" provider:"yes" doc:"Domain components, DC."`
	Locality           bool `yaml:"locality" provider:"yes" doc:"Locality, L."`
	Organization       bool `yaml:"organization" provider:"yes" doc:"Organization, O."`
	OrganizationalUnit bool `yaml:"organizationalUnit" provider:"yes" doc:"Organizational unit, OU."`
	Province           bool `yaml:"province" provider:"yes" doc:"Province, ST."`
	SerialNumber       bool `yaml:"serialNumber" provider:"yes" doc:"Serial number, SN."`
}

// RequestID gives every request a unique ID.
type RequestID struct {
	HeaderName  string `yaml:"headerName" secret:"no" provider:"yes" doc:"Header of request and response with the ID."`
	TrustClient bool   `yaml:"trustClient" provider:"yes" doc:"Keep an ID sent by the client if it has 1 to 128 letters, digits and characters of - _ . : / + = @."`
}

func (r *RequestID) setDefaults() { r.HeaderName = "X-Request-Id" }

func (r *RequestID) check(c *checker, at string) {
	c.settableHeader(at+".headerName", r.HeaderName)
	if r.HeaderName == "" {
		c.fail(at+".headerName", "must not be empty", "leave it out for X-Request-Id")
	}
}
