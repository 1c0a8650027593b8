package discovery_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"strings"

	"github.com/miekg/dns"

	"github.com/weirlb/weir/discovery"
)

// This example follows the SRV records of a service until the first result.
func Example() {
	nameserver := serveExampleZone()
	defer nameserver.Close()

	resolver, err := discovery.NewResolver(discovery.ResolverOptions{Nameservers: []string{nameserver.LocalAddr().String()}})
	if err != nil {
		log.Fatal(err)
	}
	provider, err := discovery.NewSRV(resolver, discovery.SRVOptions{Name: "_postgres._tcp.example.com"})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	provider.Run(ctx, func(u discovery.Update) {
		for _, e := range u.Endpoints {
			fmt.Println(e.Name, e.Addr)
		}
		stop()
	})
	// Output: db1.example.com 192.0.2.21:5432
}

const exampleZone = `
_postgres._tcp.example.com. 30 SRV 0 1 5432 db1.example.com.
db1.example.com.            30 A   192.0.2.21
`

// serveExampleZone runs a name server until its socket is closed.
func serveExampleZone() net.PacketConn {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		response := new(dns.Msg).SetReply(query)
		response.Authoritative = true
		zone := dns.NewZoneParser(strings.NewReader(exampleZone), "", "")
		for record, ok := zone.Next(); ok; record, ok = zone.Next() {
			if record.Header().Rrtype == query.Question[0].Qtype {
				response.Answer = append(response.Answer, record)
			}
		}
		_ = w.WriteMsg(response) // the resolver repeats an unanswered query
	}))
	return conn
}
