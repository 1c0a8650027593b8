package gateway

import "maps"

// secretIndex finds Secrets and ConfigMaps by NAMESPACE/NAME, and records which ones a translation uses.
type secretIndex struct {
	tls     map[string]*Secret
	opaques map[string]*OpaqueSecret
	data    map[string]*DataMap
	partial bool            // the objects are unknown
	used    map[string]bool // includes Secrets that were not found
}

func newSecretIndex(c *Cluster) secretIndex {
	return secretIndex{
		tls: byName(c.Secrets), opaques: byName(c.Passwords), data: byName(c.DataMaps), used: make(map[string]bool),
	}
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

// SecretData implements ingressnginx.Objects.
func (x secretIndex) SecretData(key string) map[string][]byte {
	var data map[string][]byte
	if s := x.opaque(key); s != nil {
		d := &s.Data
		data = map[string][]byte{
			"auth": d.Auth, "ca.crt": d.CA, "ca.crl": d.CRL, "tls.crt": d.Certificate, "tls.key": d.Key,
		}
		maps.Copy(data, d.short)
	} else if s := x.tls[key]; s != nil {
		d := &s.Data
		data = map[string][]byte{"ca.crt": d.CA, "ca.crl": d.CRL, "tls.crt": d.Certificate, "tls.key": d.Key}
	}
	maps.DeleteFunc(data, func(_ string, value []byte) bool { return len(value) == 0 })
	return data
}

// ConfigMapData implements ingressnginx.Objects.
func (x secretIndex) ConfigMapData(key string) map[string]string {
	x.used[key] = true
	switch m := x.data[key]; {
	case m == nil:
		return nil
	case m.Data == nil:
		return map[string]string{}
	default:
		return m.Data
	}
}
