package admin

import (
	"fmt"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/flavor"
	"time"
)

// route is a served path. A test compares the routes with openapi.yaml.
type route struct {
	method, path string
	right        right
	handle       http.HandlerFunc
}

func (s *Server) routes() []route {
	return []route{
		{"GET", "/{$}", rightPage, s.root},
		{"GET", "/dashboard/{file}", rightPage, s.dashboardFile},
		{"GET", "/metrics", rightMetrics, s.metrics.ServeHTTP},
		{"GET", "/livez", rightProbe, s.livez},
		{"GET", "/healthz", rightProbe, s.livez},
		{"GET", "/readyz", rightProbe, s.readyz},
		{"GET", "/version", rightRead, s.version},
		{"GET", "/api/v1/whoami", rightRead, s.whoami},
		{"GET", "/api/v1/status", rightRead, s.lists.pass(s.status)},
		{"GET", "/api/v1/entrypoints", rightRead, s.entrypoints},
		{"GET", "/api/v1/routers", rightRead, s.lists.pass(s.routers)},
		{"GET", "/api/v1/explain", rightRead, s.explain},
		{"GET", "/api/v1/explain/address", rightRead, s.lists.pass(s.explainAddress)},
		{"GET", "/api/v1/services", rightRead, s.lists.pass(s.services)},
		{"GET", "/api/v1/backends", rightRead, s.lists.passLists(s.backends)},
		{"GET", "/api/v1/sources", rightRead, s.lists.passLists(s.sources)},
		{"POST", "/api/v1/sources/confirm", rightOperate, s.confirmSources},
		{"GET", "/api/v1/certificates", rightRead, s.certificates},
		{"POST", "/api/v1/certificates/renew", rightOperate, s.renewCertificates},
		{"GET", "/api/v1/traffic", rightRead, s.traffic},
		{"GET", "/api/v1/traffic/services", rightRead, s.lists.passLists(s.trafficServices)},
		{"GET", "/api/v1/traffic/backends", rightRead, s.lists.passLists(s.trafficBackends)},
		{"GET", "/api/v1/traffic/clients", rightRead, s.trafficClients},
		{"GET", "/api/v1/connections", rightRead, s.connections},
		{"GET", "/api/v1/connections/nodes", rightRead, s.connectionsByNode},
		{"GET", "/api/v1/connections/active", rightRead, s.activeByNode},
		{"POST", "/api/v1/connections/close", rightOperate, s.closeConnections},
		{"GET", "/api/v1/events", rightRead, s.events},
		{"GET", "/api/v1/timeline", rightRead, s.timeline},
		{"GET", remotePath, rightRead, s.remote},
		{"GET", "/api/v1/errors", rightRead, s.recentErrors},
		{"GET", "/api/v1/cluster", rightRead, s.cluster},
		{"GET", "/api/v1/members", rightRead, s.members},
		{"GET", "/api/v1/orders", rightRead, s.orders},
		{"POST", "/api/v1/drain", rightOperate, s.drain},
		{"POST", "/api/v1/undrain", rightOperate, s.undrain},
		{"POST", "/api/v1/primary", rightOperate, s.setPrimary},
		{"POST", "/api/v1/weight", rightOperate, s.weight},
		{"GET", "/api/v1/holds", rightRead, s.holds},
		{"POST", "/api/v1/hold", rightOperate, s.hold},
		{"POST", "/api/v1/release", rightOperate, s.release},
		{"POST", "/api/v1/move", rightOperate, s.move},
		{"POST", "/api/v1/forget", rightOperate, s.forget},
		{"GET", "/api/v1/keys", rightRead, s.keys},
		{"POST", "/api/v1/keys", rightConfigure, s.changeKeys},
		{"GET", "/api/v1/config", rightRead, s.dumps.pass(s.config)},
		{"GET", "/api/v1/config/history", rightRead, s.configHistory},
		{"GET", "/api/v1/config/recorded", rightRead, s.dumps.pass(s.recordedConfig)},
		{"POST", "/api/v1/rollback", rightConfigure, s.rollback},
		{"POST", applyPath, rightConfigure, s.apply},
		{"POST", "/api/v1/reload", rightConfigure, s.reload},
		{"POST", "/api/v1/reload/preview", rightConfigure, s.previewReload},
		{"POST", "/api/v1/log-level", rightOperate, s.logLevel},
		{"POST", "/api/v1/upgrade", rightConfigure, s.upgrade},

		{"GET", "/api/rawdata", rightRead, s.dumps.pass(s.traefikRawData)},
		{"GET", "/api/overview", rightRead, s.dumps.pass(s.traefikOverview)},
		{"GET", "/api/version", rightRead, s.traefikVersion},
		{"GET", "/api/entrypoints", rightRead, s.traefikEntrypoints},
		{"GET", "/api/http/{kind}", rightRead, s.dumps.pass(s.traefikList("http"))},
		{"GET", "/api/http/{kind}/{name}", rightRead, s.traefikOne("http")},
		{"GET", "/api/tcp/{kind}", rightRead, s.dumps.pass(s.traefikList("tcp"))},
		{"GET", "/api/tcp/{kind}/{name}", rightRead, s.traefikOne("tcp")},
		{"GET", "/api/udp/{kind}", rightRead, s.dumps.pass(s.traefikList("udp"))},
		{"GET", "/api/udp/{kind}/{name}", rightRead, s.traefikOne("udp")},
	}
}

// profileRoutes serve the profiles of the Go runtime, which are not part of the API. They can reveal secrets.
var profileRoutes = []route{
	{"GET", "/debug/pprof/", rightConfigure, pprof.Index},
	{"GET", "/debug/pprof/cmdline", rightConfigure, pprof.Cmdline},
	{"GET", "/debug/pprof/profile", rightConfigure, pprof.Profile},
	{"GET", "/debug/pprof/symbol", rightConfigure, pprof.Symbol},
	{"GET", "/debug/pprof/trace", rightConfigure, pprof.Trace},
}

// index lists the paths.
func (s *Server) index(w http.ResponseWriter, _ *http.Request) {
	var b strings.Builder
	b.WriteString("weir's admin endpoint\n\n")
	for _, r := range s.routes() {
		if r.path != "/{$}" {
			fmt.Fprintf(&b, "%-4s %s\n", r.method, r.path)
		}
	}
	replyText(w, http.StatusOK, b.String())
}

func (s *Server) version(w http.ResponseWriter, _ *http.Request) {
	state := s.state(0)
	replyJSON(w, http.StatusOK, Version{state.Version, state.Commit, state.GoVersion, flavor.Name})
}

func (s *Server) status(w http.ResponseWriter, _ *http.Request) {
	status := s.state(Backends | Sources | InCluster).status()
	status.Findings = s.findings()
	replyJSON(w, http.StatusOK, status)
}

func (s *Server) entrypoints(w http.ResponseWriter, r *http.Request) {
	replyList(w, r, s.state(0).Entrypoints)
}

func (s *Server) routers(w http.ResponseWriter, r *http.Request) {
	replyList(w, r, s.state(Routers).Routers)
}

func (s *Server) services(w http.ResponseWriter, r *http.Request) {
	replyList(w, r, s.state(Services).Services)
}

func (s *Server) backends(w http.ResponseWriter, r *http.Request) {
	addresses := r.URL.Query()["backend"]
	list := s.filteredState(Backends, Filter{Service: selectedService(r), Backends: addresses}).Backends
	if addresses != nil {
		list = slices.DeleteFunc(slices.Clone(list), func(b Backend) bool { return !slices.Contains(addresses, b.Address) })
	}
	replyOfService(w, r, list, func(b *Backend) (service, protocol string) { return b.Service, b.Protocol })
}

func (s *Server) sources(w http.ResponseWriter, r *http.Request) {
	list := s.filteredState(Sources, Filter{Service: selectedService(r)}).Sources
	replyOfService(w, r, list, func(v *Source) (service, protocol string) { return v.Service, v.Protocol })
}

// replyOfService responds with a list, filtered by ?service= and ?protocol=. Service names are only unique within a
// protocol. Unknown services result in an empty list.
func replyOfService[T any](w http.ResponseWriter, r *http.Request, list []T, of func(*T) (service, protocol string)) {
	q := r.URL.Query()
	service, protocol := q.Get("service"), q.Get("protocol")
	if q.Has("protocol") && !slices.Contains(protocols, protocol) {
		replyError(w, http.StatusBadRequest, unknownProtocol(protocol))
		return
	}
	list = slices.DeleteFunc(slices.Clone(list), func(v T) bool {
		ofService, ofProtocol := of(&v)
		return (q.Has("service") && ofService != service) || (q.Has("protocol") && ofProtocol != protocol)
	})
	replyList(w, r, list)
}

// clusterOf returns the state of the cluster. If there is none, it sends an error response and returns nil.
func (s *Server) clusterOf(w http.ResponseWriter) *Cluster {
	state := s.state(InCluster)
	switch {
	case state.Cluster != nil:
	case state.ClusterSuspended:
		replyError(w, statusOf(ErrSuspended), ErrSuspended.Error())
	default:
		replyError(w, http.StatusNotFound, "weir is not in a cluster: set cluster in the configuration")
	}
	return state.Cluster
}

func (s *Server) cluster(w http.ResponseWriter, _ *http.Request) {
	if c := s.clusterOf(w); c != nil {
		out := *c
		out.Members, out.Tables = notNil(out.Members), notNil(out.Tables)
		replyJSON(w, http.StatusOK, out)
	}
}

func (s *Server) members(w http.ResponseWriter, _ *http.Request) {
	if c := s.clusterOf(w); c != nil {
		replyJSON(w, http.StatusOK, notNil(c.Members))
	}
}

const maxLogLevelTime = 24 * time.Hour

func (s *Server) logLevel(w http.ResponseWriter, r *http.Request) {
	var want LogLevel
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"level": "debug"|"info"|"warn"|"error"}: `+err.Error())
		return
	}
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, want.Level) {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("level %q is none of debug, info, warn, error", want.Level))
		return
	}
	if want.Seconds < 0 || want.Seconds > maxLogLevelTime.Seconds() {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("the time must be from 0 to %v", maxLogLevelTime))
		return
	}
	set := s.o.SetLogLevel
	if want.Seconds > 0 && s.o.SetLogLevelFor != nil {
		set = func(level string) error {
			return s.o.SetLogLevelFor(level, time.Duration(want.Seconds*float64(time.Second)))
		}
	} else if want.Seconds > 0 || set == nil {
		replyError(w, http.StatusNotImplemented, "changing the log level is not available")
		return
	}
	if err := set(want.Level); err != nil {
		replyError(w, http.StatusInternalServerError, err.Error())
		return
	}
	replyJSON(w, http.StatusOK, want)
}
