package gateway

import "maps"

// secretIndex finds Secrets and ConfigMaps by NAMESPACE/NAME, and records which ones a translation uses.
type secretIndex struct {
	tls     index[*Secret]
	opaques index[*OpaqueSecret]
	data    index[*DataMap]
	partial bool // the objects are unknown
}

func newSecretIndex(d *dependencies) secretIndex {
	return secretIndex{
		tls: newIndex[*Secret](d, secretFact), opaques: newIndex[*OpaqueSecret](d, secretFact),
		data: newIndex[*DataMap](d, secretFact),
	}
}

// use adds a name to [Result.Secrets], even if there is no such object.
func (x secretIndex) use(key string) {
	u := x.tls.deps.current
	u.secrets = append(u.secrets, key)
}

// certificate returns a TLS Secret, or the certificate in an Opaque Secret, or nil.
func (x secretIndex) certificate(key string) *Secret {
	if o := x.opaque(key); o != nil && x.tls.get(key) == nil {
		return o.certificate
	}
	return x.tls.get(key)
}

// opaque returns an Opaque Secret, or nil.
func (x secretIndex) opaque(key string) *OpaqueSecret {
	x.use(key)
	return x.opaques.get(key)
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
	} else if s := x.tls.get(key); s != nil {
		d := &s.Data
		data = map[string][]byte{"ca.crt": d.CA, "ca.crl": d.CRL, "tls.crt": d.Certificate, "tls.key": d.Key}
	}
	maps.DeleteFunc(data, func(_ string, value []byte) bool { return len(value) == 0 })
	return data
}

// ConfigMapData implements ingressnginx.Objects.
func (x secretIndex) ConfigMapData(key string) map[string]string {
	x.use(key)
	switch m := x.data.get(key); {
	case m == nil:
		return nil
	case m.Data == nil:
		return map[string]string{}
	default:
		return m.Data
	}
}
