package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// table holds rows of cells. The first row has the headings.
type table [][]string

// tabular is a result for which the admin package has no suitable table.
type tabular interface{ table(now time.Time) table }

// printTable prints a tabular or a list from the admin client, as JSON or as a table.
func printTable(cmd *cobra.Command, v any) error {
	out, now := cmd.OutOrStdout(), time.Now()
	s := screenOf(out)
	own, isTabular := v.(tabular)
	_, isKeys := v.(*admin.Keys) // short, and followed by a line that is not a row
	servers, isServers := v.([]admin.Backend)
	var t table
	switch {
	case wantsJSON(cmd):
		return printJSON(cmd, v)
	case isTabular:
		t = own.table(now)
	case s.width == 0 || isKeys:
		return admin.Render(out, "table", v, now)
	case isServers:
		t = serversForTerminal(servers, now)
	default:
		t = renderTables(withServerNames(v), now)[0]
	}
	text, omitted := t.format(s)
	if len(omitted) > 0 {
		note := "Not shown: " + strings.Join(omitted, ", ") + `. Add "| cat" for all columns.`
		text += s.paint(faint, strings.Join(wrap(note, s.width), "\n")) + "\n"
	}
	_, err := io.WriteString(out, text)
	return err
}

// headingPattern matches a heading. Headings are at least two spaces apart.
var headingPattern = regexp.MustCompile(`\S+( \S+)*`)

// renderTables returns the cells of the tables that admin.Render prints for v, which must be a type that it supports.
func renderTables(v any, now time.Time) (tables []table) {
	var text strings.Builder
	if err := admin.Render(&text, "table", v, now); err != nil {
		panic(err)
	}
	for block := range strings.SplitSeq(strings.TrimSpace(text.String()), "\n\n") {
		lines := strings.Split(block, "\n")
		columns := headingPattern.FindAllStringIndex(lines[0], -1)
		var t table
		for _, line := range lines {
			chars, row := []rune(line), make([]string, len(columns))
			for i := len(columns) - 1; i >= 0; i-- {
				if i > 0 && i == len(columns)-1 {
					continue
				}
				start := min(columns[i][0], len(chars))
				row[i], chars = strings.TrimRight(string(chars[start:]), " "), chars[:start]
				if i == len(columns)-2 { // the last column is not aligned if some of its cells are empty
					row[i], row[i+1], _ = strings.Cut(row[i], "  ")
					row[i+1] = strings.TrimSpace(row[i+1])
				}
			}
			t = append(t, row)
		}
		tables = append(tables, t)
	}
	return tables
}

// headings maps released headings, which scripts may rely on, to the words of the manual, which terminals show.
var headings = map[string]string{
	"BACKEND": "SERVER", "BACKENDS": "SERVERS", "ENDPOINTS": "SERVERS", "ORDER": "OVERRIDE", "HEARD": "LAST SEEN",
	"OUTCOME": "RESULT", "VIRTUAL": "VIRTUAL IP",
}

// annotationHeadings are the columns of weir migrate ingress.
var annotationHeadings = []string{"INGRESS", "ANNOTATION", "RESULT", "REASON"}

// essentialColumns identify a row or explain its state. They are omitted only if they are empty. The first column
// is never omitted.
var essentialColumns = []string{
	"SERVICE", "SERVER", "ADDRESS", "SOURCE", "RULE", "ROUTERS", "OVERRIDE", "VIRTUAL IP", "EXPIRES", "STATE", "STATUS",
	"RESULT", "REASON", "CAUSE", "REQUEST", "EVENT", "ERROR", "LAST ERROR", "LAST CHECK", "NOTE", "ANNOTATION", "CLIENT",
	"ROLE",
}

const (
	columnGap = 2
	// wrapWidth is the width to which columns are wrapped before others are omitted.
	wrapWidth = 24
)

// format returns the table as text. For a terminal, it omits empty columns, then inessential columns from the right,
// and wraps long cells until the table fits. It never truncates a cell. omitted has only columns with content.
func (t table) format(s screen) (text string, omitted []string) {
	if s.width > 0 {
		t = t.withRolesBeforeWeight().withColumnAfter("IDLE", "AGE").withColumnAfter("PEAK ACTIVE", "ACTIVE").withoutStandbyPrimaries()
	} else {
		t = t.splittable()
	}
	titles := slices.Clone(t[0])
	widths := make([]int, len(titles)) // zero means that the column is omitted
	for i, title := range titles {
		if s.width > 0 && headings[title] != "" {
			titles[i] = headings[title]
		}
		widths[i] = len(titles[i])
		for _, row := range t[1:] {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	tooWide := func(limit int) bool {
		total := -columnGap
		for _, w := range widths {
			if w > 0 {
				total += min(w, limit) + columnGap
			}
		}
		return s.width > 0 && total > s.width
	}
	for i := len(titles) - 1; i > 0 && tooWide(s.width); i-- {
		if t.isEmpty(i) {
			widths[i] = 0
		}
	}
	for i := len(titles) - 1; i > 0 && tooWide(wrapWidth); i-- {
		if widths[i] > 0 && !slices.Contains(essentialColumns, titles[i]) {
			widths[i], omitted = 0, slices.Insert(omitted, 0, titles[i])
		}
	}
	for limit := slices.Max(widths); limit > 1 && tooWide(limit); {
		limit = min(limit-1, s.width)
		for i := range widths {
			widths[i] = min(widths[i], limit)
		}
	}
	var b strings.Builder
	writeRow(&b, titles, widths, func(_ int, cell string) string { return s.paint(bold, cell) })
	for _, row := range t[1:] {
		writeRow(&b, row, widths, func(i int, cell string) string {
			if titles[i] == "STATE" || titles[i] == "RESULT" {
				return s.paint(stateColor(row[i]), cell)
			}
			return cell
		})
	}
	return b.String(), omitted
}

// isEmpty reports whether the table has rows, and none has a value in a column.
func (t table) isEmpty(column int) bool {
	hasValue := func(row []string) bool { return row[column] != "" && row[column] != "-" }
	return len(t) > 1 && !slices.ContainsFunc(t[1:], hasValue)
}

// withRolesBeforeWeight moves ROLE and LAG next to the state. A pipe has them last, where a terminal would omit them first.
func (t table) withRolesBeforeWeight() table {
	role := slices.Index(t[0], "ROLE")
	weight := slices.Index(t[0], "WEIGHT")
	if weight < 0 || role < weight {
		return t
	}
	moved := make(table, len(t))
	for i, row := range t {
		moved[i] = slices.Concat(row[:weight], row[role:role+2], row[weight:role], row[role+2:])
	}
	return moved
}

// withColumnAfter moves a column to the left, next to a related one, if the table has both.
func (t table) withColumnAfter(title, related string) table {
	from, to := slices.Index(t[0], title), slices.Index(t[0], related)+1
	if to == 0 || from < to {
		return t
	}
	moved := make(table, len(t))
	for i, row := range t {
		moved[i] = slices.Concat(row[:to], row[from:from+1], row[to:from], row[from+1:])
	}
	return moved
}

// splittable returns a copy in which only the last cell of a row can be empty or have adjacent spaces, as in admin.Render.
func (t table) splittable() table {
	result := make(table, len(t))
	for i, row := range t {
		result[i] = slices.Clone(row)
		for j, cell := range row[:len(row)-1] {
			result[i][j] = cmp.Or(strings.Join(strings.Fields(printable(cell)), " "), "-")
		}
	}
	return result
}

// writeRow writes a row on as many lines as its longest cell needs.
func writeRow(out io.Writer, row []string, widths []int, paint func(column int, cell string) string) {
	cells, height := make([][]string, len(row)), 0
	for i, cell := range row {
		if widths[i] > 0 {
			cells[i] = wrap(printable(cell), widths[i])
			height = max(height, len(cells[i]))
		}
	}
	for n := range height {
		line := ""
		for i, cell := range cells {
			part := ""
			if n < len(cell) {
				part = cell[n]
			}
			if widths[i] > 0 {
				line += paint(i, part) + strings.Repeat(" ", widths[i]+columnGap-utf8.RuneCountInString(part))
			}
		}
		fmt.Fprintln(out, strings.TrimRight(line, " "))
	}
}

// wrap breaks text into lines of at most width characters, at spaces if possible. Zero means no limit.
func wrap(text string, width int) (lines []string) {
	chars := []rune(text)
	for width > 0 && len(chars) > width {
		end := width
		for end > 0 && chars[end] != ' ' {
			end--
		}
		if end == 0 {
			lines, chars = append(lines, string(chars[:width])), chars[width:]
		} else {
			lines, chars = append(lines, string(chars[:end])), chars[end+1:]
		}
	}
	return append(lines, string(chars))
}

// printable replaces control characters, with which text from clients or servers could control the terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return utf8.RuneError
	}, strings.ReplaceAll(text, "\n", "; "))
}
