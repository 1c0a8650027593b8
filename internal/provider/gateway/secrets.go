package gateway

// secretIndex finds Secrets by NAMESPACE/NAME, and records which ones a translation uses.
type secretIndex struct {
	tls     map[string]*Secret
	opaques map[string]*OpaqueSecret // nil if the Secrets are unknown
	used    map[string]bool          // includes Secrets that were not found
}

func newSecretIndex(c *Cluster) secretIndex {
	return secretIndex{byName(c.Secrets), byName(c.Passwords), make(map[string]bool)}
}

// certificate returns a TLS Secret, or the certificate in an Opaque Secret, or nil.
func (x secretIndex) certificate(key string) *Secret {
	if o := x.opaque(key); o != nil && x.tls[key] == nil {
		return o.certificate
	}
	return x.tls[key]
}

// opaque returns an Opaque Secret, or nil.
func (x secretIndex) opaque(key string) *OpaqueSecret {
	x.used[key] = true
	return x.opaques[key]
}
