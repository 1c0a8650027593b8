package haproxy

import (
	"fmt"
	"html"
	"net/http"
	"strings"
)

const pageStart = `<!DOCTYPE html>
<html lang="en">
<title>weir statistics</title>
<style>body { font-family: sans-serif } th, td { padding: .2em .8em; text-align: left }
.UP { background: #cfc } .DOWN { background: #fcc } .DRAIN, .MAINT { background: #fec }</style>
<h1>weir statistics</h1>
<table>
<tr><th>Name<th>Server<th>Status<th>Weight<th>Queued<th>Open<th>Limit<th>Total<th>Bytes in<th>Bytes out
`

var pageColumns = []string{"pxname", "svname", "status", "weight", "qcur", "scur", "slim", "stot", "bin", "bout"}

// ServeHTTP responds with the statistics: as CSV if the URL has HAProxy's option for that, and otherwise as a table.
func (a *Adapter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rows := a.rows(false)
	if strings.Contains(r.URL.Path, ";csv") || strings.Contains(r.URL.RawQuery, ";csv") {
		w.Header().Set("Content-Type", "text/plain")
		writeCSV(w, rows, func(row) bool { return true })
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	fmt.Fprint(w, pageStart)
	for row := range rows {
		fmt.Fprintf(w, "<tr class=%q>", row.field("status"))
		for _, column := range pageColumns {
			fmt.Fprint(w, "<td>", html.EscapeString(row.field(column)))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, "</table>")
}
