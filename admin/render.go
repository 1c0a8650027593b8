package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// Render writes v, a result of Client, as a "table" or as "json". Tables support *Status, []Entrypoint, []Router,
// []Service, []Backend, []Source, []Member, []StandingOrder, []Certificate, []Connection, []Event, []Failure, *Keys and
// *TrafficReport. They show times relative to now.
func Render(w io.Writer, format string, v any, now time.Time) error {
	switch format {
	case "json":
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(v)
	case "table":
		if t, ok := v.(*TrafficReport); ok {
			return writeTraffic(w, t)
		}
		rows, err := table(v, now)
		if err != nil {
			return err
		}
		return writeRows(w, rows)
	}
	return fmt.Errorf("output format %q is none of table, json", format)
}

// table returns the rows of a table; the first one is the heading.
func table(v any, now time.Time) ([][]string, error) {
	switch v := v.(type) {
	case *Status:
		return statusRows(v), nil
	case []Entrypoint:
		rows := rowsOf("NAME\tADDRESS\tPROTOCOL\tACTIVE\tMAX\tCONNECTIONS\tREJECTED\tIN\tOUT", v, entrypointRow)
		insertColumns(rows, "IN", httpHeading, v, func(e *Entrypoint) []string { return httpRow(e.HTTP) })
		insertColumns(rows, "IN", http2Heading, v, func(e *Entrypoint) []string { return http2Row(e.HTTP2) })
		insertColumns(rows, "IN", http3Heading, v, func(e *Entrypoint) []string { return http3Row(e.HTTP3) })
		insertColumns(rows, "IN", udpHeading, v, func(e *Entrypoint) []string { return udpRow(e.UDP) })
		return rows, nil
	case []Router:
		rows := rowsOf("NAME\tPROTOCOL\tENTRYPOINTS\tPRIORITY\tTLS\tSERVICE\tRULE", v, routerRow)
		insertColumns(rows, "RULE", httpHeading, v, func(r *Router) []string { return httpRow(r.HTTP) })
		return rows, nil
	case []Service:
		rows := rowsOf("NAME\tPROTOCOL\tKIND\tBACKENDS\tACTIVE\tWAITING\tCONNECTIONS\tRETRIES\tIN\tOUT", v, serviceRow)
		insertColumns(rows, "IN", httpHeading, v, func(s *Service) []string { return httpRow(s.HTTP) })
		insertColumns(rows, "IN", udpHeading, v, func(s *Service) []string { return udpRow(s.UDP) })
		appendColumns(rows, "PEAK ACTIVE", v, peakCells)
		return rows, nil
	case []Backend:
		rows := rowsOf("SERVICE\tPROTOCOL\tBACKEND\tSTATE\tWEIGHT\tACTIVE\tCONNECTIONS\tFAILURES\tIN\tOUT\tLAST CHECK", v, backendRow)
		insertColumns(rows, "IN", httpHeading, v, func(b *Backend) []string { return httpRow(b.HTTP) })
		insertColumns(rows, "LAST CHECK", "SOURCES", v, backendSources)
		insertColumns(rows, "LAST CHECK", "REASON", v, backendReason)
		appendColumns(rows, roleHeading, v, func(b *Backend) []string { return roleCells(b.Role, b.LagSeconds) })
		appendColumns(rows, historyHeading, v, func(b *Backend) []string { return b.cells(now) })
		return rows, nil
	case []Source:
		return rowsOf(sourceHeading, v, func(s *Source) []string { return sourceRow(s, now) }), nil
	case []Member:
		rows := rowsOf(memberHeading, v, func(m *Member) []string { return memberRow(m, now) })
		insertColumns(rows, "STATE", "VIRTUAL", v, func(m *Member) []string { return m.virtual(now) })
		return rows, nil
	case []StandingOrder:
		return rowsOf(orderHeading, v, func(o *StandingOrder) []string { return orderRow(o, now) }), nil
	case []ConfigRecord:
		return rowsOf(configRecordHeading, v, configRecordRow), nil
	case []Certificate:
		return rowsOf(certificateHeading, v, func(c *Certificate) []string { return certificateRow(c, now) }), nil
	case []Connection:
		rows := rowsOf(connectionHeading, v, connectionRow)
		appendColumns(rows, "IDLE", v, idleCells)
		return rows, nil
	case []Event:
		return rowsOf(eventHeading, v, eventRow), nil
	case []Failure:
		return rowsOf(failureHeading, v, failureRow), nil
	case *Keys:
		return keyRows(v), nil
	}
	return nil, fmt.Errorf("no table for %T", v)
}

func rowsOf[T any](heading string, list []T, row func(*T) []string) [][]string {
	rows := [][]string{strings.Split(heading, "\t")}
	for i := range list {
		rows = append(rows, row(&list[i]))
	}
	return rows
}

// appendColumns adds columns at the end, where they move no column that scripts read.
func appendColumns[T any](rows [][]string, heading string, list []T, cells func(*T) []string) {
	addColumns(rows, len(rows[0]), heading, list, cells)
}

// insertColumns adds columns before another one. It is only for columns that were released in that position.
func insertColumns[T any](rows [][]string, before, heading string, list []T, cells func(*T) []string) {
	addColumns(rows, slices.Index(rows[0], before), heading, list, cells)
}

// addColumns adds columns at an index, if any item of the list has cells for them. Other items get dashes.
// rows must have a heading and a row for each item.
func addColumns[T any](rows [][]string, at int, heading string, list []T, cells func(*T) []string) {
	names := strings.Split(heading, "\t")
	if !slices.ContainsFunc(list, func(v T) bool { return cells(&v) != nil }) {
		return
	}
	rows[0] = slices.Insert(rows[0], at, names...)
	for i := range list {
		row := cells(&list[i])
		if row == nil {
			row = slices.Repeat([]string{"-"}, len(names))
		}
		rows[i+1] = slices.Insert(rows[i+1], at, row...)
	}
}

// writeRows aligns the cells. Only the last cell of a row can be empty or have adjacent spaces, so that scripts can split
// a line at two or more spaces.
func writeRows(w io.Writer, rows [][]string) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for i, cell := range row {
			row[i] = printable(cell)
			if i < len(row)-1 {
				row[i] = orDash(strings.Join(strings.Fields(row[i]), " "))
			}
		}
		if _, err := fmt.Fprintln(tw, strings.TrimRight(strings.Join(row, "\t"), "\t")); err != nil {
			return err
		}
	}
	return tw.Flush()
}

// reasonRows returns a row for each reason with a count above 0.
func reasonRows(title string, byReason map[string]uint64) [][]string {
	var rows [][]string
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		if n := byReason[reason]; n > 0 {
			rows = append(rows, []string{title + reason, strconv.FormatUint(n, 10)})
		}
	}
	return rows
}

func totalOf(byReason map[string]uint64) uint64 {
	total := uint64(0)
	for _, n := range byReason {
		total += n
	}
	return total
}

func entrypointRow(e *Entrypoint) []string {
	rejected := strconv.FormatUint(totalOf(e.Rejected), 10)
	if e.Protocol == udp {
		rejected = "-"
	}
	return []string{
		e.Name, e.Address, e.Protocol, strconv.FormatInt(e.Active, 10), noneIfZero(e.Max),
		strconv.FormatUint(e.Connections, 10), rejected, size(e.BytesIn), size(e.BytesOut),
	}
}

func routerRow(r *Router) []string {
	return []string{
		r.Name, r.Protocol, orDash(strings.Join(r.Entrypoints, ",")), strconv.Itoa(r.Priority), orDash(r.TLS), r.Service, orDash(r.Rule),
	}
}

func serviceRow(s *Service) []string {
	kind, backends := s.Kind, fmt.Sprintf("%d/%d", s.InUse, s.Backends)
	if s.Strategy != "" {
		kind = s.Strategy
	}
	switch {
	case s.Kind != "loadBalancer":
		backends = orDash(strings.Join(s.Services, ","))
	case s.Held:
		backends += " (held)"
	case s.Panic:
		backends += " (panic)"
	}
	waiting, retries := strconv.FormatInt(s.Waiting, 10), strconv.FormatUint(s.Retries, 10)
	if s.Protocol == udp {
		waiting, retries = "-", "-"
	}
	if s.UDP != nil && s.UDP.Retried > 0 {
		retries = strconv.FormatUint(s.UDP.Retried, 10)
	}
	return []string{
		s.Name, s.Protocol, kind, backends, strconv.FormatInt(s.Active, 10), waiting,
		strconv.FormatUint(s.Connections, 10), retries, size(s.BytesIn), size(s.BytesOut),
	}
}

// named returns the address of a server, followed by its name if it has one.
func named(address, name string) string {
	if name == "" {
		return address
	}
	return address + " (" + name + ")"
}

func backendRow(b *Backend) []string {
	check := orDash(b.LastCheckError)
	if b.LastCheckError == "" && !b.LastCheck.IsZero() {
		check = "ok"
	}
	if b.ReplicationError != "" && (b.OtherRole || b.LastCheckError == "") {
		check = "replication is broken: " + b.ReplicationError
	}
	return []string{
		b.Service, b.Protocol, named(b.Address, b.Name), backendState(b), strconv.Itoa(b.Weight), ofMax(b.Active, b.Max),
		strconv.FormatUint(b.Connections, 10), strconv.FormatUint(b.ConnectFailures, 10), size(b.BytesIn), size(b.BytesOut), check,
	}
}

// backendSources returns the cell with the discovery sources of a backend, or nil if there are none.
func backendSources(b *Backend) []string {
	if len(b.Sources) == 0 {
		return nil
	}
	return []string{strings.Join(b.Sources, ", ")}
}

// backendReason returns the cell with the reason for the health state, or nil if there is no cluster.
func backendReason(b *Backend) []string {
	if b.Reason == "" || b.OtherRole {
		return nil
	}
	return []string{b.Reason}
}

// backendState returns the health state and everything else that affects the use of a backend.
func backendState(b *Backend) string {
	words := []string{b.Health}
	if !b.EjectedUntil.IsZero() {
		words = append(words, "ejected")
	}
	if b.Draining {
		words = append(words, "draining")
	}
	if b.onStandby() {
		words[0] = "standby"
	}
	if !b.SlowStartUntil.IsZero() {
		words = append(words, "slow-start")
	}
	if b.Priority != 0 {
		words = append(words, fmt.Sprintf("tier %d", b.Priority))
	}
	if b.Zone != "" {
		words = append(words, "zone="+b.Zone)
	}
	return strings.Join(words, ",")
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func noneIfZero(n int64) string {
	if n == 0 {
		return "-"
	}
	return strconv.FormatInt(n, 10)
}

func ofMax(n, limit int64) string {
	if limit == 0 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%d/%d", n, limit)
}
