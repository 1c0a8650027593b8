package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// maxConnections is the maximum length of a list of connections.
const maxConnections = 1000

// connections responds with a page of the connections that match.
func (s *Server) connections(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	want, err := connectionQueryOf(q)
	page, pageErr := positive(q, "page", 1)
	size := want.Limit
	if err = cmp.Or(err, pageErr); err == nil && page*size > maxConnections {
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
	list, matching, err := s.o.Connections(want.ConnectionFilter, want.ByAge, page*size)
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

// connectionsByNode responds with a ConnectionReport.
func (s *Server) connectionsByNode(w http.ResponseWriter, r *http.Request) {
	want, err := connectionQueryOf(r.URL.Query())
	scope := cmp.Or(r.URL.Query().Get("list"), "self")
	want.AllNodes = scope == "all"
	switch {
	case err != nil:
		replyError(w, http.StatusBadRequest, err.Error())
	case scope != "self" && scope != "all":
		replyError(w, http.StatusBadRequest, fmt.Sprintf("list %q is none of self, all", scope))
	case want.Limit > maxConnections:
		replyError(w, http.StatusBadRequest, fmt.Sprintf("only the first %d connections can be listed: filter more", maxConnections))
	case s.o.ConnectionsByNode == nil:
		replyError(w, http.StatusNotImplemented, "the list of connections is not available")
	default:
		report, err := s.o.ConnectionsByNode(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		report.Connections = notNil(report.Connections)
		replyJSON(w, http.StatusOK, report)
	}
}

// activeByNode responds with the number of connections that each node has to some backends.
func (s *Server) activeByNode(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	f := ConnectionFilter{Service: q.Get("service"), Protocol: q.Get("protocol"), Backend: q.Get("backend")}
	if err := f.check(); err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	if s.o.ActiveByNode == nil {
		replyError(w, http.StatusNotImplemented, "counting connections is not available")
		return
	}
	nodes, err := s.o.ActiveByNode(r.Context(), f)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	replyJSON(w, http.StatusOK, nodes)
}

func connectionQueryOf(q url.Values) (ConnectionQuery, error) {
	filter, err := connectionFilterOf(q)
	sort := cmp.Or(q.Get("sort"), "bytes")
	if err == nil && sort != "bytes" && sort != "age" {
		err = fmt.Errorf("sort %q is none of bytes, age", sort)
	}
	size, sizeErr := positive(q, "per_page", defaultPageSize)
	return ConnectionQuery{ConnectionFilter: filter, ByAge: sort == "age", Limit: size}, cmp.Or(err, sizeErr)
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
	port, err := positive(q, "source_port", 0)
	f.SourcePort = port
	return f, cmp.Or(err, f.check())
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
