package main

import (
	"fmt"
	"strings"
)

// manPage builds a manual page with the macros of man(7).
type manPage struct{ text strings.Builder }

// newManPage begins the page of name in a section of the manual. summary becomes its line in apropos(1).
func newManPage(name string, section int, summary string) *manPage {
	p := &manPage{}
	fmt.Fprintf(&p.text, ".TH %s %d \"\" \"weir %s\"\n", strings.ToUpper(name), section, roffText(build().Version))
	p.section("NAME")
	fmt.Fprintf(&p.text, "%s \\- %s\n", roffText(name), roffText(summary))
	return p
}

func (p *manPage) section(title string) { fmt.Fprintf(&p.text, ".SH %s\n", roffText(title)) }

func (p *manPage) subsection(title string) {
	fmt.Fprintf(&p.text, ".SS \"%s\"\n", strings.ReplaceAll(roffText(title), `"`, `\(dq`))
}

// paragraphs adds text whose paragraphs are separated by blank lines. Paragraphs with indented lines keep their lines.
func (p *manPage) paragraphs(text string) {
	for paragraph := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n ") {
			p.verbatim(paragraph)
			continue
		}
		fmt.Fprintf(&p.text, ".PP\n%s\n", roffText(paragraph))
	}
}

// verbatim adds text whose lines are not filled.
func (p *manPage) verbatim(text string) {
	fmt.Fprintf(&p.text, ".PP\n.nf\n%s\n.fi\n", roffText(text))
}

// item adds a term and its description.
func (p *manPage) item(term, description string) {
	fmt.Fprintf(&p.text, ".TP\n\\fB%s\\fR\n%s\n", roffText(term), roffText(description))
}

func (p *manPage) String() string { return p.text.String() }

// roffEscapes escapes characters that roff would replace with typographic ones, which a shell does not accept.
var roffEscapes = strings.NewReplacer(`\`, `\e`, `-`, `\-`, "`", `\(ga`, `'`, `\(aq`, `^`, `\(ha`, `~`, `\(ti`)

// roffText escapes text. It also escapes a leading dot, which would start a macro.
func roffText(text string) string {
	lines := strings.Split(roffEscapes.Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
