package admin

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// certificateHeading has the column names for certificateRow.
const certificateHeading = "NAMES\tEXPIRES\tIN\tRENEWAL\tFILE\tROUTERS\tISSUER\tLAST ERROR"

func certificateRow(v *Certificate, now time.Time) []string {
	names := strings.Join(v.Names, " ")
	if v.Default {
		names = strings.TrimSpace(names + " (default)")
	}
	var routers []string
	for _, r := range v.Routers {
		routers = append(routers, r.Name)
	}
	expires, left, renewal := "-", "not here yet", "-"
	if !v.NotAfter.IsZero() {
		expires, left = v.NotAfter.UTC().Format(time.RFC3339), remaining(v.NotAfter.Sub(now))
	}
	if v.NextOrder != nil {
		renewal = remaining(max(v.NextOrder.Sub(now), time.Minute))
	}
	return []string{
		orDash(names), expires, left, renewal, orDash(v.File), orDash(strings.Join(routers, " ")), orDash(v.Issuer), orDash(v.Error),
	}
}

// remaining formats the time until something expires, in days unless it is soon.
func remaining(left time.Duration) string {
	switch {
	case left <= 0:
		return "expired"
	case left < 48*time.Hour:
		return left.Truncate(time.Minute).String()
	}
	return fmt.Sprintf("%d days", left/(24*time.Hour))
}

// orderHeading has the column names for orderRow.
const orderHeading = "SERVICE\tPROTOCOL\tBACKEND\tORDER\tBY\tNODE\tSINCE"

func orderRow(o *StandingOrder, now time.Time) []string {
	backend, what := o.Backend, "drained"
	if backend == "" {
		backend = "all"
	}
	switch {
	case o.Share > 0:
		what = fmt.Sprintf("weight %g%%", o.Share)
	case !o.Drained:
		what = fmt.Sprintf("weight %d", o.Weight)
	}
	return []string{o.Service, o.Protocol, backend, what, orDash(shorten(o.By)), o.Node, since(o.Since, now)}
}

// connectionHeading has the column names for connectionRow.
const connectionHeading = "ID\tPROTOCOL\tCLIENT\tENTRYPOINT\tSERVICE\tBACKEND\tSTATE\tAGE\tIN\tOUT\tSERVER NAME OR REQUEST\tSOURCE PORT\tNODE"

func connectionRow(c *Connection) []string {
	name := c.ServerName
	if c.Kind == "request" {
		name = c.Method + " " + c.Host + c.Path
	}
	port := "-"
	if c.SourcePort != 0 {
		port = strconv.Itoa(c.SourcePort)
	}
	return []string{
		c.ID, c.Protocol, c.Client, c.Entrypoint, orDash(c.Service), orDash(c.Backend), c.State, duration(c.Seconds),
		size(uint64(c.BytesIn)), size(uint64(c.BytesOut)), orDash(shorten(name)), port, orDash(c.Node),
	}
}

func idleCells(c *Connection) []string {
	if c.IdleSeconds == nil {
		return nil
	}
	return []string{duration(*c.IdleSeconds)}
}

// eventHeading has the column names for eventRow.
const eventHeading = "TIME\tKIND\tSERVICE\tBACKEND\tEVENT"

func eventRow(e *Event) []string {
	text := e.Description()
	if e.By != "" {
		text += " (by " + e.By + ")"
	}
	return []string{e.Time.Format(time.RFC3339), e.Kind, orDash(e.Service), orDash(e.Backend), text}
}

// failureHeading has the column names for failureRow.
const failureHeading = "TIME\tPROTOCOL\tREASON\tSTATUS\tCLIENT\tENTRYPOINT\tSERVICE\tBACKEND\tMORE\tREQUEST\tCAUSE"

func failureRow(f *Failure) []string {
	more := "-"
	if n := f.Omitted(); n > 0 {
		more = fmt.Sprintf("+%d", n)
	}
	reason, cause := f.Reason, f.Cause
	if reason == "done" {
		reason = "server error" // only a 5xx status makes a completed request a failure
	}
	if f.Hint != "" {
		cause += " (hint: " + f.Hint + ")"
	}
	request := strings.Join(strings.Fields(f.Method+" "+f.Host+f.Path), " ")
	return []string{
		f.Time.Format(time.RFC3339), f.Protocol, reason, noneIfZero(int64(f.Status)), orDash(f.Client), f.Entrypoint,
		orDash(f.Service), orDash(f.Backend), more, orDash(request), orDash(cause),
	}
}

// configRecordHeading has the column names for configRecordRow.
const configRecordHeading = "NUMBER\tTIME\tCONFIG\tCHANGE\tORIGIN\tBY\tNOTE"

func configRecordRow(r *ConfigRecord) []string {
	note := ""
	switch {
	case r.InForce:
		note = "active"
	case r.TakenBack:
		note = "rolled back"
	}
	return []string{
		strconv.Itoa(r.Number), r.At.Local().Format(time.DateTime), r.Hash[:min(len(r.Hash), 12)],
		fmt.Sprintf("+%d ~%d -%d", r.Added, r.Changed, r.Removed), r.Origin, orDash(r.By), orDash(note),
	}
}
