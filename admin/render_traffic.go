package admin

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// trafficHeading has the column names for trafficCells.
const trafficHeading = "PER SECOND 10s/1m/5m\tERRORS 10s/1m/5m\tP50\tP99 10s/1m/5m\tIN/s\tOUT/s"

func trafficCells(r *Recent) []string {
	windows := [...]*Rates{&r.Last10s, &r.Last1m, &r.Last5m}
	each := func(show func(*Rates) string) string {
		var parts [len(windows)]string
		for i, w := range windows {
			parts[i] = show(w)
		}
		return strings.Join(parts[:], "/")
	}
	return []string{
		each(func(w *Rates) string { return rate(w.rate()) }),
		each(func(w *Rates) string { return percent(w.ErrorShare) }) + " %",
		quantile(r.Last1m.P50),
		each(func(w *Rates) string { return quantile(w.P99) }),
		size(uint64(r.Last10s.BytesIn)), size(uint64(r.Last10s.BytesOut)),
	}
}

// rate formats a number per second: 0, 0.3, 12, 8900.
func rate(n float64) string {
	digits := 0
	if n < 9.95 {
		digits = 1
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', digits, 64), ".0")
}

// percent formats a share without the sign: 0, 0.2, 12. A tiny share is not rounded to 0.
func percent(share float64) string {
	if share > 0 && share < 0.001 {
		return "<0.1"
	}
	return rate(100 * share)
}

func quantile(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	return latency(time.Duration(seconds * float64(time.Second)))
}

// writeTraffic writes the tables of `weir top`.
func writeTraffic(w io.Writer, t *TrafficReport) error {
	total := &t.Total.Last10s
	if _, err := fmt.Fprintf(w, "%s connections and flows, %s/s in, %s/s out\n\n",
		ofMax(t.Total.Active, t.Total.Max), size(uint64(total.BytesIn)), size(uint64(total.BytesOut))); err != nil {
		return err
	}
	tables := [][][]string{
		rowsOf("ENTRYPOINT\tACTIVE\t"+trafficHeading, t.Entrypoints, func(e *EntrypointTraffic) []string {
			return append([]string{e.Name, ofMax(e.Active, e.Max)}, trafficCells(&e.Recent)...)
		}),
		rowsOf("SERVICE\tPROTOCOL\tSTATE\tBACKENDS\tACTIVE\tWAITING\t"+trafficHeading+"\tREASON", t.Services, func(s *ServiceTraffic) []string {
			cells := []string{
				s.Service, s.Protocol, s.State, fmt.Sprintf("%d/%d", s.InUse, s.Backends),
				strconv.FormatInt(s.Active, 10), strconv.FormatInt(s.Waiting, 10),
			}
			return append(append(cells, trafficCells(&s.Recent)...), reasonSince(s.Reason, s.Since, t.Time))
		}),
		backendTrafficRows("BACKEND", t.Backends, t.Time),
		backendTrafficRows("SLOWEST", t.Slowest, t.Time),
		rowsOf(clientHeading, t.Clients, clientRow),
	}
	for i, rows := range tables {
		if len(rows) == 1 {
			continue // only the heading
		}
		if i > 0 {
			fmt.Fprintln(w)
		}
		if err := writeRows(w, rows); err != nil {
			return err
		}
	}
	return nil
}

func backendTrafficRows(title string, list []BackendTraffic, now time.Time) [][]string {
	rows := rowsOf(title+"\tSERVICE\tSTATE\tACTIVE\t"+trafficHeading+"\tREASON", list, func(b *BackendTraffic) []string {
		cells := []string{named(b.Address, b.Name), b.Service, b.State, ofMax(b.Active, b.Max)}
		return append(append(cells, trafficCells(&b.Recent)...), reasonSince(b.Reason, b.Since, now))
	})
	role := func(b *BackendTraffic) []string { return roleCells(b.Role, b.LagSeconds) }
	appendColumns(rows, roleHeading, list, role)
	return rows
}

// reasonSince formats a reason and its duration.
func reasonSince(reason string, since, now time.Time) string {
	if reason == "" || since.IsZero() {
		return reason
	}
	return fmt.Sprintf("for %s: %s", duration(now.Sub(since).Seconds()), reason)
}

func clientRow(c *ClientTraffic) []string {
	return []string{c.Client, strconv.Itoa(c.Active), rate(c.Connections), rate(c.Requests), size(uint64(c.BytesIn)), size(uint64(c.BytesOut))}
}

// clientHeading has the column names for clientRow.
const clientHeading = "CLIENT\tACTIVE\tCONNECTIONS/s\tREQUESTS/s\tIN/s\tOUT/s"
