package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Connection is an open client connection, UDP flow or HTTP request.
type Connection struct {
	ID         string    `json:"id"`
	Kind       string    `json:"kind"`     // one of connectionKinds
	Protocol   string    `json:"protocol"` // tcp, udp or http
	Client     string    `json:"client"`   // address and port
	Entrypoint string    `json:"entrypoint"`
	Service    string    `json:"service,omitempty"`    // empty = not routed yet
	Backend    string    `json:"backend,omitempty"`    // empty = none yet
	ServerName string    `json:"serverName,omitempty"` // SNI as the client sent it; any text
	State      string    `json:"state"`                // what it does or waits for, such as relaying, queued or connecting
	Started    time.Time `json:"started"`
	Seconds    float64   `json:"seconds"` // since Started
	BytesIn    int64     `json:"bytesIn"`
	BytesOut   int64     `json:"bytesOut"`
	Method     string    `json:"method,omitempty"` // of a request; this, Host and Path may be any text
	Host       string    `json:"host,omitempty"`
	Path       string    `json:"path,omitempty"` // a query is shown as ?(hidden)
}

// connectionKinds are what the list has. An HTTP connection is in it as well as its requests in progress.
var connectionKinds = []string{"connection", "flow", "request"}

// ConnectionFilter selects connections and flows. Empty fields select all.
type ConnectionFilter struct {
	IDs        []string `json:"ids,omitempty"`
	Kind       string   `json:"kind,omitempty"`
	Client     string   `json:"client,omitempty"` // address or network, such as 10.0.0.0/8
	Service    string   `json:"service,omitempty"`
	Protocol   string   `json:"protocol,omitempty"`
	Backend    string   `json:"backend,omitempty"` // address
	Entrypoint string   `json:"entrypoint,omitempty"`
	MinAge     float64  `json:"minAge,omitempty"` // seconds since the start
}

// CloseConnections is the body of a request to close connections. It must have a condition, or All.
type CloseConnections struct {
	ConnectionFilter
	All bool   `json:"all,omitempty"`
	By  string `json:"by,omitempty"` // name to record for the order, up to 64 bytes
}

// ClosedConnections is the response to such a request.
type ClosedConnections struct {
	Closed int `json:"closed"`
}

// maxConnections is how many connections a list has at most.
const maxConnections = 1000

// connections responds with a page of the connections that match.
func (s *Server) connections(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	filter, err := connectionFilterOf(q)
	byAge := q.Get("sort") == "age"
	if sort := cmp.Or(q.Get("sort"), "bytes"); err == nil && sort != "bytes" && sort != "age" {
		err = fmt.Errorf("sort %q is none of bytes, age", sort)
	}
	page, pageErr := positive(q, "page", 1)
	size, sizeErr := positive(q, "per_page", defaultPageSize)
	if err = cmp.Or(err, pageErr, sizeErr); err == nil && page*size > maxConnections {
		err = fmt.Errorf("page %d of %d connections is beyond the first %d: filter more", page, size, maxConnections)
	}
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	if s.o.Connections == nil {
		replyError(w, http.StatusNotImplemented, "the list of connections is not available")
		return
	}
	list, matching, err := s.o.Connections(filter, byAge, page*size)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	w.Header().Set("X-Total-Count", strconv.Itoa(matching))
	if page*size < min(matching, maxConnections) {
		w.Header().Set("X-Next-Page", strconv.Itoa(page+1))
	}
	replyJSON(w, http.StatusOK, notNil(list[min((page-1)*size, len(list)):]))
}

func connectionFilterOf(q url.Values) (ConnectionFilter, error) {
	f := ConnectionFilter{
		Kind: q.Get("kind"), Client: q.Get("client"), Service: q.Get("service"), Protocol: q.Get("protocol"), Backend: q.Get("backend"), Entrypoint: q.Get("entrypoint"),
	}
	if q.Get("id") != "" {
		f.IDs = q["id"]
	}
	if age := q.Get("min_age"); age != "" {
		var err error
		if f.MinAge, err = strconv.ParseFloat(age, 64); err != nil {
			return f, fmt.Errorf("min_age %q is not a number of seconds", age)
		}
	}
	return f, f.check()
}

// maxAge is the greatest MinAge, some 30 years.
const maxAge = 1e9

func (f *ConnectionFilter) check() error {
	switch {
	case f.Protocol != "" && !slices.Contains(protocols, f.Protocol):
		return errors.New(unknownProtocol(f.Protocol))
	case f.Kind != "" && !slices.Contains(connectionKinds, f.Kind):
		return fmt.Errorf("kind %q is none of %s", f.Kind, strings.Join(connectionKinds, ", "))
	case !(f.MinAge >= 0 && f.MinAge <= maxAge):
		return fmt.Errorf("age %v is not a number of seconds from 0 to %.0f", f.MinAge, maxAge)
	}
	_, err := f.ClientNetwork()
	return err
}

// ClientNetwork returns Client as a network; it is invalid if Client is empty.
func (f *ConnectionFilter) ClientNetwork() (netip.Prefix, error) {
	if f.Client == "" {
		return netip.Prefix{}, nil
	}
	if addr, err := netip.ParseAddr(f.Client); err == nil {
		addr = addr.Unmap()
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	network, err := netip.ParsePrefix(f.Client)
	if err != nil {
		return network, fmt.Errorf("client %q is neither an address nor a network such as 10.0.0.0/8", f.Client)
	}
	return network.Masked(), nil
}

// closeConnections ends connections and responds with their number.
func (s *Server) closeConnections(w http.ResponseWriter, r *http.Request) {
	var want CloseConnections
	err := decodeStrict(r.Body, &want)
	if err != nil {
		err = fmt.Errorf(`the body must have ids, or some of client, service, protocol, backend, entrypoint and minAge, or "all": true: %w`, err)
	} else if err = want.check(); err == nil && !want.All && want.IsEmpty() {
		err = errors.New(`no condition: set ids or a filter, or "all": true to close every connection`)
	}
	if err == nil && !isOperatorName(want.By) {
		err = fmt.Errorf("by is longer than %d bytes or not printable", MaxBy)
	}
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	if s.o.CloseConnections == nil {
		replyError(w, http.StatusNotImplemented, "closing connections is not available")
		return
	}
	closed, err := s.o.CloseConnections(want)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	replyJSON(w, http.StatusOK, ClosedConnections{closed})
}

// String describes the filter, such as "client 10.0.0.0/8, open for 1h0m0s".
func (f *ConnectionFilter) String() string {
	var parts []string
	for _, p := range [...]struct{ name, value string }{
		{"ids", strings.Join(f.IDs, " ")}, {"kind", f.Kind}, {"client", f.Client}, {"service", f.Service}, {"protocol", f.Protocol},
		{"backend", f.Backend}, {"entrypoint", f.Entrypoint},
	} {
		if p.value != "" {
			parts = append(parts, p.name+" "+p.value)
		}
	}
	if f.MinAge > 0 {
		parts = append(parts, "open for "+duration(f.MinAge))
	}
	if len(parts) == 0 {
		return "all"
	}
	return strings.Join(parts, ", ")
}

// IsEmpty reports whether the filter selects everything.
func (f *ConnectionFilter) IsEmpty() bool {
	return len(f.IDs) == 0 && f.Kind == "" && f.Client == "" && f.Service == "" && f.Protocol == "" && f.Backend == "" && f.Entrypoint == "" && f.MinAge == 0
}

// connectionHeading has the column names for connectionRow.
const connectionHeading = "ID\tPROTOCOL\tCLIENT\tENTRYPOINT\tSERVICE\tBACKEND\tSTATE\tAGE\tIN\tOUT\tSERVER NAME OR REQUEST"

func connectionRow(c *Connection) []string {
	name := c.ServerName
	if c.Kind == "request" {
		name = c.Method + " " + c.Host + c.Path
	}
	return []string{
		c.ID, c.Protocol, c.Client, c.Entrypoint, orDash(c.Service), orDash(c.Backend), c.State, duration(c.Seconds),
		size(uint64(c.BytesIn)), size(uint64(c.BytesOut)), orDash(shorten(name)),
	}
}

// Connections fetches up to limit open connections and flows that match, by "bytes" or "age", and how many match.
func (c *Client) Connections(ctx context.Context, f ConnectionFilter, sort string, limit int) (list []Connection, matching int, err error) {
	query := queryOf("kind", f.Kind, "client", f.Client, "service", f.Service, "protocol", f.Protocol, "backend", f.Backend, "entrypoint", f.Entrypoint,
		"sort", sort, "per_page", strconv.Itoa(limit))
	if f.MinAge > 0 {
		query += fmt.Sprintf("&min_age=%v", f.MinAge)
	}
	for _, id := range f.IDs {
		query += "&id=" + url.QueryEscape(id)
	}
	header, err := c.exchange(ctx, http.MethodGet, "/api/v1/connections?"+query, nil, &list)
	if err != nil {
		return nil, 0, err
	}
	matching, err = strconv.Atoi(header.Get("X-Total-Count"))
	return list, matching, err
}

// CloseConnections ends all connections and flows that match.
func (c *Client) CloseConnections(ctx context.Context, want CloseConnections) (*ClosedConnections, error) {
	var done ClosedConnections
	err := c.do(ctx, http.MethodPost, "/api/v1/connections/close", want, &done)
	return &done, err
}
