package config

import (
	"reflect"

	"github.com/weirlb/weir/config/internal/tree"
)

// ServerReader reads servers of services that providers have found. The zero value is ready to use.
type ServerReader struct{}

// HTTP reads a server of an HTTP service. ok is false unless it has an address and all its options are valid. Others are left to With, which
// looks up host names and explains problems.
func (r *ServerReader) HTTP(value any) (s HTTPServer, ok bool) {
	valid := r.read(value, &s)
	u, wrong := parseServerURL(s.URL)
	return s, valid && wrong == nil && u.addr.IsValid() && u.unsent == nil && (u.path == "" || s.PreservePath)
}

// Stream reads a server of a TCP or UDP service in the same way.
func (r *ServerReader) Stream(value any) (s Server, ok bool) {
	valid := r.read(value, &s)
	l, wrong := parseServerAddress(s.Address)
	return s, valid && wrong == nil && l.addr.IsValid()
}

// read decodes a value as With does. It returns false if there is a problem.
func (r *ServerReader) read(value, server any) bool {

	keys, n, v := new(keyReader), tree.FromValue(value, tree.Position{}), reflect.ValueOf(server).Elem()

	keys.value("", n, v.Type())

	d := &decoder{origin: origin{at: make(map[string]tree.Position)}, broken: make(map[string]bool), provided: true}

	setDefaults(v)

	d.value(tree.Path{}, field{need: true}, n, v)

	return len(keys.problems)+len(d.problems) == 0

}
