//go:build system

package e2e_test

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// translator is a NAT for datagrams between loopback addresses. Each call of move gives its clients another address.
type translator struct {
	t         *testing.T
	inside    *net.UDPConn
	to        *net.UDPAddr
	mutex     sync.Mutex
	addresses int                     // used so far, from 127.0.0.1 on
	outside   map[string]*net.UDPConn // by client
}

func newTranslator(t *testing.T, to string) *translator {
	t.Helper()
	addr, err := net.ResolveUDPAddr("udp", to)
	if err != nil {
		t.Fatal(err)
	}
	n := &translator{t: t, to: addr, addresses: 1, outside: map[string]*net.UDPConn{}}
	n.inside = n.listen(1)
	go n.forward()
	return n
}

func (n *translator) listen(last int) *net.UDPConn {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, byte(last))})
	if err != nil {
		n.t.Error(err)
		return nil
	}
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

func (n *translator) move() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.addresses++
	clear(n.outside) // what is on its way to the former address is lost
}

// forward sends datagrams of clients on, until the test ends.
func (n *translator) forward() {
	for buf := make([]byte, 2048); ; {
		size, client, err := n.inside.ReadFromUDP(buf)
		if err != nil {
			return
		}
		n.mutex.Lock()
		conn := n.outside[client.String()]
		if conn == nil {
			if conn = n.listen(n.addresses); conn == nil {
				n.mutex.Unlock()
				return
			}
			n.outside[client.String()] = conn
			go n.back(conn, client)
		}
		n.mutex.Unlock()
		_, _ = conn.WriteToUDP(buf[:size], n.to)
	}
}

func (n *translator) back(conn *net.UDPConn, client *net.UDPAddr) {
	for buf := make([]byte, 2048); ; {
		size, _, err := conn.ReadFromUDP(buf)
		if err != nil {
			return
		}
		n.mutex.Lock()
		current := n.outside[client.String()] == conn
		n.mutex.Unlock()
		if current {
			_, _ = n.inside.WriteToUDP(buf[:size], client)
		}
	}
}

// TestPageInChromiumOverHTTP3 loads a page with 200 objects. After half of them, the browser gets another address and weir another configuration.
func TestPageInChromiumOverHTTP3(t *testing.T) {
	t.Parallel()
	reports, middle, changed := make(chan string, 1), make(chan struct{}), make(chan struct{})
	var opened atomic.Bool
	serve := objectServer(&opened, reports)
	var pages [10]struct {
		asked atomic.Int64
		half  sync.Once
	}
	app := serveHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var page, object int
		if n, _ := fmt.Sscanf(r.URL.Path, "/%d/object/%d.js", &page, &object); n == 2 && pages[page].asked.Add(1) > objects/2 {
			pages[page].half.Do(func() { // all wait here until it has returned
				middle <- struct{}{}
				<-changed
			})
		}
		serve(w, r)
	}))
	cert := weirtest.CA(t).Server("shop.test")
	log := filepath.Join(t.TempDir(), "access.log")
	site := "accessLog: { path: " + log + " }\n" + strings.Replace(secureSite(cert, "", app), `"127.0.0.1:0"`, `"`+weirtest.FreeAddr(t)+`", http3: {}`, 1)
	w := weirtest.Weir(t, site)
	nat := newTranslator(t, addressOf(t, w, "secure"))
	leaf, err := x509.ParseCertificate(cert.TLS.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	key := sha256.Sum256(leaf.RawSubjectPublicKeyInfo)
	browser := nat.inside.LocalAddr().String()
	chromium(t, browser, "/1/", opened.Load, "--enable-quic", "--origin-to-force-quic-on=shop.test:"+portOf(browser),
		"--ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(key[:]))
	var report string
	for report == "" {
		select {
		case <-middle:
			nat.move()
			w.Reload(strings.Replace(site, "servers:", fmt.Sprintf("slowStart: %ds, servers:", nat.addresses), 1))
			changed <- struct{}{}
		case report = <-reports:
		}
	}
	page, counts, _ := strings.Cut(report, " ")
	if want := fmt.Sprintf("%d %[1]d 0", objects); counts != want {
		t.Fatalf("page %s reports %q came, right and failed, want %q", page, counts, want)
	}
	last := awaitRequest(t, log, "/report?"+strings.ReplaceAll(report, " ", "+"))
	if !strings.HasPrefix(last.ClientAddr, fmt.Sprintf("127.0.0.%d:", nat.addresses)) || last.RequestProtocol != "HTTP/3.0" {
		t.Errorf("the report came from %s over %s", last.ClientAddr, last.RequestProtocol)
	}
}
