package haproxy

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
)

// columns are the first fields of HAProxy's CSV. Tools rely on their positions.
var columns = strings.Fields(`pxname svname qcur qmax scur smax slim stot bin bout dreq dresp ereq econ eresp wretr
	wredis status weight act bck chkfail chkdown lastchg downtime qlimit pid iid sid throttle lbtot tracked type rate
	rate_lim rate_max check_status check_code check_duration hrsp_1xx hrsp_2xx hrsp_3xx hrsp_4xx hrsp_5xx hrsp_other
	hanafail req_rate req_rate_max req_tot cli_abrt srv_abrt comp_in comp_out comp_byp comp_rsp lastsess last_chk
	last_agt qtime ctime rtime ttime agent_status agent_code agent_duration check_desc agent_desc check_rise check_fall
	check_health agent_rise agent_fall agent_health addr cookie mode`)

// The values of the column type.
const (
	typeFrontend = iota
	typeBackend
	typeServer
)

// row holds the fields of one line by column. Fields that weir does not measure are missing.
type row struct {
	texts   map[string]string
	numbers map[string]uint64
}

func newRow(kind uint64, proxy, name, status string) row {
	return row{
		texts:   map[string]string{"pxname": proxy, "svname": name, "status": status, "mode": "tcp"},
		numbers: map[string]uint64{"type": kind, "pid": 1, "sid": 0},
	}
}

func (r row) field(column string) string {
	if n, ok := r.numbers[column]; ok {
		return strconv.FormatUint(n, 10)
	}
	return r.texts[column]
}

func (r row) addTraffic(active int64, total, in, out uint64, http *admin.HTTPStats) {
	r.numbers["scur"] += uint64(max(active, 0))
	r.numbers["stot"] += total
	r.numbers["bin"] += in
	r.numbers["bout"] += out
	if http == nil {
		return
	}
	r.texts["mode"] = "http"
	for class, n := range http.Requests {
		if class == "aborted" {
			class = "other"
		}
		r.numbers["hrsp_"+class] += n
		r.numbers["req_tot"] += n
	}
}

// rows yields the frontends, and then each backend after its servers.
func (a *Adapter) rows(withAddresses bool) iter.Seq[row] {
	return func(yield func(row) bool) {
		state, backends := a.read()
		ids := make(map[string]uint64)
		emit := func(r row) bool {
			proxy := r.texts["pxname"]
			ids[proxy] = cmp.Or(ids[proxy], uint64(len(ids)+1))
			r.numbers["iid"] = ids[proxy]
			return yield(r)
		}
		for i := range state.Entrypoints {
			if !emit(frontendRow(state, &state.Entrypoints[i])) {
				return
			}
		}
		for _, b := range backends {
			total := backendRow(b)
			for i, s := range b.servers {
				r := serverRow(state, b, s, a.checkKind(b))
				r.numbers["sid"] = uint64(i + 1)
				if withAddresses {
					r.texts["addr"] = plainName(s.addresses[0].Address)
				}
				total.addServer(r)
				if !emit(r) {
					return
				}
			}
			if !emit(total) {
				return
			}
		}
	}
}

func frontendRow(state *admin.State, e *admin.Entrypoint) row {
	r := newRow(typeFrontend, plainName(e.Name), "FRONTEND", "OPEN")
	r.addTraffic(e.Active, e.Connections, e.BytesIn, e.BytesOut, e.HTTP)
	r.numbers["slim"] = uint64(cmp.Or(e.Max, state.Connections.Max))
	r.numbers["dreq"], r.numbers["ereq"] = 0, 0
	for reason, n := range e.Rejected {
		switch reason {
		case "denied", "rate-limited", "limit":
			r.numbers["dreq"] += n
		default:
			r.numbers["ereq"] += n
		}
	}
	return r
}

func backendRow(b *backend) row {
	s := b.service
	r := newRow(typeBackend, b.name, "BACKEND", "UP")
	if s.Kind == "loadBalancer" && s.InUse == 0 && !s.Held {
		r.texts["status"] = "DOWN"
	}
	r.addTraffic(s.Active, s.Connections, s.BytesIn, s.BytesOut, s.HTTP)
	r.numbers["qcur"] = uint64(s.Waiting)
	r.numbers["wretr"] = s.Retries
	for _, column := range []string{"weight", "act", "bck"} {
		r.numbers[column] = 0
	}
	return r
}

// addServer adds the row of a server to the row of its backend.
func (r row) addServer(s row) {
	r.numbers["econ"] += s.numbers["econ"]
	r.numbers["lbtot"] += s.numbers["lbtot"]
	if s.texts["status"] == "UP" {
		for _, column := range []string{"weight", "act", "bck"} {
			r.numbers[column] += s.numbers[column]
		}
	}
}

func serverRow(state *admin.State, b *backend, s *server, kind string) row {
	r := newRow(typeServer, b.name, s.name, s.status())
	for _, address := range s.addresses {
		r.addTraffic(address.Active, address.Connections, address.BytesIn, address.BytesOut, address.HTTP)
		r.numbers["lbtot"] += address.Connections
		r.numbers["smax"] += uint64(address.Peak)
		r.numbers["econ"] += address.ConnectFailures
		r.numbers["chkfail"] += address.CheckFailures
		if address.Max > 0 {
			r.numbers["slim"] += uint64(address.Max)
		}
	}
	first := s.addresses[0]
	r.texts["check_status"] = checkStatus(first, kind)
	r.numbers["qcur"] = 0 // only the service has a queue
	r.numbers["weight"] = uint64(first.Weight)
	r.numbers["lastchg"] = secondsSince(cmp.Or(first.Since, state.Started), state.Now)
	r.numbers["downtime"] = uint64(first.DowntimeSeconds)
	r.numbers["act"], r.numbers["bck"] = 1, 0
	if first.Priority > 0 {
		r.numbers["act"], r.numbers["bck"] = 0, 1
	}
	return r
}

// checkKind returns the type of a backend's health check, or "".
func (a *Adapter) checkKind(b *backend) string {
	pool := a.api.View().Plan.Pool(plan.Protocol(b.service.Protocol).Key(b.service.Name))
	if pool == nil || pool.Check == nil {
		return ""
	}
	return pool.Check.Kind
}

// checkStatus returns HAProxy's code for the result of the last check.
func checkStatus(b *admin.Backend, kind string) string {
	switch {
	case b.LastCheck.IsZero():
		return ""
	case b.LastCheckError == "" && kind == "tcp":
		return "L4OK"
	case b.LastCheckError == "":
		return "L7OK"
	case kind == "tcp":
		return "L4CON"
	}
	return "L7RSP"
}

func secondsSince(t, now time.Time) uint64 { return uint64(max(now.Sub(t), 0) / time.Second) }

// writeCSV writes the selected rows. As in HAProxy, each line ends with a comma.
func writeCSV(w io.Writer, rows iter.Seq[row], selects func(row) bool) {
	fmt.Fprintf(w, "# %s,\n", strings.Join(columns, ","))
	fields := make([]string, len(columns))
	for r := range rows {
		if !selects(r) {
			continue
		}
		for i, column := range columns {
			fields[i] = r.field(column)
		}
		fmt.Fprintf(w, "%s,\n", strings.Join(fields, ","))
	}
}
