package admin

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
)

// ConfigView reads one configuration, or parts of it, as JSON without secrets. Its methods must be safe for concurrent
// use. A protocol is http, tcp or udp, and a kind is a key below a protocol, such as routers.
type ConfigView interface {
	// WriteJSON writes the whole configuration.
	WriteJSON(io.Writer) error
	// Settings returns the configuration, but may omit the sections http, tcp and udp.
	Settings() []byte
	// Names returns the names of the objects of one kind.
	Names(protocol, kind string) []string
	// Object returns one object, or nil if it does not exist.
	Object(protocol, kind, name string) []byte
	// EachRouter calls do with the middlewares of each router, in any order.
	EachRouter(protocol string, do func(name string, middlewares []string))
}

// configView returns the active configuration. If it is not available, it sends an error response and returns nil.
func (s *Server) configView(w http.ResponseWriter, r *http.Request) ConfigView {
	var view ConfigView
	var err error
	switch {
	case s.o.ConfigView != nil:
		view, err = s.o.ConfigView()
	case s.o.Config != nil:
		c := new(configText)
		if c.text, err = s.o.Config(r.Context()); err == nil {
			view, err = c, json.Unmarshal(c.text, c)
		}
	default:
		replyError(w, http.StatusNotImplemented, "the configuration is not available")
		return nil
	}
	if err != nil {
		replyError(w, http.StatusInternalServerError, err.Error())
		return nil
	}
	return view
}

func (s *Server) config(w http.ResponseWriter, r *http.Request) {
	if view := s.configView(w, r); view != nil {
		w.Header().Set("Content-Type", "application/json")
		_ = view.WriteJSON(w) // fails only if the client has disconnected
	}
}

// configText is the ConfigView of the text that Options.Config returns.
type configText struct {
	text           []byte
	HTTP, TCP, UDP map[string]map[string]json.RawMessage // by kind and name
}

func (c *configText) objects(protocol, kind string) map[string]json.RawMessage {
	return map[string]map[string]json.RawMessage{"http": c.HTTP[kind], "tcp": c.TCP[kind], udp: c.UDP[kind]}[protocol]
}

func (c *configText) WriteJSON(w io.Writer) error {
	_, err := w.Write(c.text)
	return err
}

func (c *configText) Settings() []byte { return c.text }

func (c *configText) Names(protocol, kind string) []string {
	return slices.Collect(maps.Keys(c.objects(protocol, kind)))
}

func (c *configText) Object(protocol, kind, name string) []byte {
	return c.objects(protocol, kind)[name]
}

func (c *configText) EachRouter(protocol string, do func(name string, middlewares []string)) {
	for name, text := range c.objects(protocol, "routers") {
		var r struct{ Middlewares []string }
		if json.Unmarshal(text, &r) == nil {
			do(name, r.Middlewares)
		}
	}
}
