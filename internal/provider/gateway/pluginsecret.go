package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// maxPluginSecret limits the values that are kept for plugins.
const maxPluginSecret = 4096

// OpaqueData is the data of an OpaqueSecret.
type OpaqueData struct {
	Auth  []byte `json:"auth"`
	Users []byte `json:"users"`
	CA    []byte `json:"ca.crt"`
	CRL   []byte `json:"ca.crl"`
	TLSCA []byte `json:"tls.ca"`

	Certificate []byte `json:"tls.crt"`
	Key         []byte `json:"tls.key"`

	short map[string][]byte // the values that plugins can refer to
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *OpaqueData) UnmarshalJSON(text []byte) error {
	var all map[string][]byte
	err := json.Unmarshal(text, &all)
	*d = OpaqueData{Auth: all["auth"], Users: all["users"], CA: all["ca.crt"], TLSCA: all["tls.ca"], short: all}
	d.Certificate, d.Key, d.CRL = all["tls.crt"], all["tls.key"], all["ca.crl"]
	maps.DeleteFunc(all, func(_ string, value []byte) bool { return len(value) > maxPluginSecret })
	return err
}

// pluginSecrets replaces each urn:k8s:secret:NAME:KEY in a plugin's options with a value from the object's namespace.
func (c *custom) pluginSecrets(value any) (_ any, err error) {
	switch v := value.(type) {
	case string:
		if reference, ok := strings.CutPrefix(v, "urn:k8s:secret:"); ok {
			name, key, _ := strings.Cut(reference, ":")
			if s := c.secrets.opaque(c.object.Metadata.Namespace + "/" + name); s != nil && len(s.Data.short[key]) > 0 {
				return string(s.Data.short[key]), nil
			}
			return nil, fmt.Errorf("there is no Secret %s of the type Opaque with 1 to %d bytes under the key %s",
				name, maxPluginSecret, key)
		}
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i], err = c.pluginSecrets(v[i])
		}
	default:
		options := dynamic.AsTree(value)
		for key := range options {
			if options[key], err = c.pluginSecrets(options[key]); err != nil {
				break
			}
		}
	}
	return value, err
}
