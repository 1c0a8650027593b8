package gateway

import (
	"bytes"
	"encoding/json"
)

// Method is the method match of an HTTPRoute, which is a string, or of a GRPCRoute, which is an object.
type Method struct {
	HTTP          string
	GRPC          bool // the match is the object form
	Type          string
	Service, Name string // for gRPC; empty matches any
}

// UnmarshalJSON decodes both forms.
func (m *Method) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte(`"`)) {
		return json.Unmarshal(text, &m.HTTP)
	}
	var g *struct{ Type, Service, Method string }
	err := json.Unmarshal(text, &g)
	if g != nil {
		m.GRPC, m.Type, m.Service, m.Name = true, g.Type, g.Service, g.Method
	}
	return err
}
