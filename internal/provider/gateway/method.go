package gateway

import (
	"bytes"
	"encoding/json"
)

// Method is the method of an HTTPRoute, which is a text, or that of a GRPCRoute.
type Method struct {
	HTTP          string
	GRPC          bool // the match is one of a GRPCRoute that has a method
	Type          string
	Service, Name string // of gRPC; empty = any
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
