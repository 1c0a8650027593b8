package repo_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/reference"
)

// protocols are the sections whose keys share their tables.
var protocols = []string{"tcp", "udp", "http"}

const balancerPrefix = "services.NAME.loadBalancer."

const balancerIntro = "# Load balancer keys\n\n" +
	"These keys belong in a [`listen`](listen.md) entry, or below `services.NAME.loadBalancer` in\n" +
	"[`tcp`, `udp` and `http`](routing.md). " + notationNote

const routingIntro = "# `tcp`, `udp` and `http`\n\n" +
	"These sections route TCP connections, UDP datagrams and HTTP requests. [Load balancers](load-balancer.md) and\n" +
	"[HTTP middlewares](../middlewares/README.md) have their own pages. " + notationNote

// keyGroup is a table of the keys that begin with one of its words. Without words, it has all remaining keys.
type keyGroup struct{ title, words string }

// protocolRow is a row that is the same for some protocols.
type protocolRow struct {
	reference.Row
	protocols []string
}

// TestProtocolReference compares the tables for tcp, udp and http with the JSON Schema.
func TestProtocolReference(t *testing.T) {
	var balancer, routing []protocolRow
	for _, row := range protocolRows(configSections(t)) {
		if key, ok := strings.CutPrefix(row.Key, balancerPrefix); ok {
			row.Key = key
			balancer = append(balancer, row)
		} else {
			routing = append(routing, row)
		}
	}
	checkGenerated(t, configDocsDir+"load-balancer.md", balancerIntro+protocolTables(balancer, []keyGroup{
		{"Servers", "servers"},
		{"Health checks", "healthCheck passiveHealthCheck onUnhealthy panicThreshold"},
		{"Discovery", "discovery"},
		{"Connections to servers", "connect keepPort passHostHeader scheme serversTransport sourceAddress"},
		{"Balancing", ""},
	}))
	checkGenerated(t, configDocsDir+"routing.md", routingIntro+protocolTables(routing, []keyGroup{
		{"Routers", "routers"}, {"Services", "services"}, {"Middlewares", "middlewares"}, {"Servers transports", ""},
	}))
}

// protocolRows returns the rows of all protocols by key, and merges equal rows.
func protocolRows(sections []reference.Section) (all []protocolRow) {
	byProtocol := map[string][]reference.Row{}
	for _, s := range sections {
		byProtocol[s.Name] = s.Rows
	}
	for _, protocol := range protocols {
		for _, row := range expandShared(byProtocol[protocol], byProtocol) {
			i := slices.IndexFunc(all, func(r protocolRow) bool {
				return r.Key == row.Key && markdownRow(r.Row) == markdownRow(row)
			})
			if i < 0 {
				i = len(all)
				all = append(all, protocolRow{Row: row})
			}
			all[i].protocols = append(all[i].protocols, strings.ToUpper(protocol))
		}
	}
	slices.SortStableFunc(all, func(a, b protocolRow) int { return strings.Compare(a.Key, b.Key) })
	return all
}

// expandShared replaces each reference to the same key of another protocol with that protocol's rows.
func expandShared(rows []reference.Row, byProtocol map[string][]reference.Row) (all []reference.Row) {
	for _, row := range rows {
		protocol, key, _ := strings.Cut(row.Same, ".")
		if key != row.Key {
			all = append(all, row)
			continue
		}
		for _, shared := range byProtocol[protocol] {
			if strings.HasPrefix(shared.Key, key+".") {
				all = append(all, shared)
			}
		}
	}
	return all
}

func protocolTables(rows []protocolRow, groups []keyGroup) string {
	tables := make([]string, len(groups))
	for i, g := range groups {
		tables[i] = "\n## " + g.title + "\n\n| Key | Protocols | Default | Description |\n|---|---|---|---|\n"
	}
	for _, row := range rows {
		word, _, _ := strings.Cut(strings.ReplaceAll(row.Key, "[]", ""), ".")
		i := slices.IndexFunc(groups, func(g keyGroup) bool {
			return g.words == "" || slices.Contains(strings.Fields(g.words), word)
		})
		names := strings.Join(row.protocols, ", ")
		if len(row.protocols) == len(protocols) {
			names = "All"
		}
		tables[i] += strings.Replace(markdownRow(row.Row), "` |", "` | "+names+" |", 1)
	}
	return strings.Join(tables, "")
}
