package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

// errKilled ends an attempt in the middle, as the death of its process does.
var errKilled = errors.New("killed")

// fakeCA is a CA in the test's process. It takes one order for each set of names at a time, as Let's Encrypt does.
type fakeCA struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey

	orders    map[string]*fakeOrder // by URL
	calls     []string
	killAfter int // calls; 0 = never

	refuseReplaces bool
	reuse          bool              // authorizations are valid already
	foreign        bool              // it sends somebody else's certificate
	wrong          map[string]string // errors of challenges, by name
}

type fakeOrder struct {
	lego.Order
	proved map[string]string // status of the authorizations by name
	chain  string
}

func newFakeCA(t *testing.T) *fakeCA {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "fake CA"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IsCA: true, BasicConstraintsValid: true, SubjectKeyId: []byte{1, 2, 3},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &fakeCA{t: t, cert: cert, key: key, orders: make(map[string]*fakeOrder)}
}

// call counts a call. After the last one that is allowed, the attempt has lost its process: it gets no answer.
func (f *fakeCA) call(name string) error {
	f.calls = append(f.calls, name)
	if f.killAfter > 0 && len(f.calls) >= f.killAfter {
		return errKilled
	}
	return nil
}

func (f *fakeCA) newOrder(_ context.Context, names []string, replaces string) (lego.ExtendedOrder, error) {
	if replaces != "" && f.refuseReplaces {
		return lego.ExtendedOrder{}, &lego.ProblemDetails{HTTPStatus: 409, Type: "urn:ietf:params:acme:error:alreadyReplaced"}
	}
	for url, o := range f.orders {
		if slices.EqualFunc(o.Identifiers, names, func(i lego.Identifier, name string) bool { return i.Value == name }) && o.Status == lego.StatusPending {
			return lego.ExtendedOrder{Order: o.Order, Location: url}, f.call("place again")
		}
	}
	url := fmt.Sprintf("order-%d", len(f.orders)+1)
	o := &fakeOrder{Order: lego.Order{Status: lego.StatusPending, Finalize: url, Replaces: replaces}, proved: make(map[string]string)}
	for _, name := range names {
		o.Identifiers = append(o.Identifiers, lego.Identifier{Type: "dns", Value: name})
		o.Authorizations = append(o.Authorizations, url+" "+name)
		o.proved[name] = lego.StatusPending
		if f.reuse {
			o.proved[name] = lego.StatusValid
		}
	}
	if f.reuse {
		o.Status = lego.StatusReady
	}
	f.orders[url] = o
	return lego.ExtendedOrder{Order: o.Order, Location: url}, f.call("place")
}

func (f *fakeCA) getOrder(_ context.Context, url string) (lego.ExtendedOrder, error) {
	o := f.orders[url]
	if o == nil {
		return lego.ExtendedOrder{}, &lego.ProblemDetails{HTTPStatus: 404, Type: "urn:ietf:params:acme:error:malformed"}
	}
	return lego.ExtendedOrder{Order: o.Order}, f.call("order")
}

func (f *fakeCA) getAuthorization(_ context.Context, url string) (lego.Authorization, error) {
	var order, name string
	if _, err := fmt.Sscan(url, &order, &name); err != nil {
		f.t.Fatal(err)
	}
	a := lego.Authorization{Status: f.orders[order].proved[name], Identifier: lego.Identifier{Type: "dns", Value: name}}
	for _, kind := range []string{dns01, http01, tlsALPN01} {
		c := lego.Challenge{Type: kind, URL: url, Status: a.Status, Token: "token-of-" + strings.ReplaceAll(name, ".", "-") + "-0123456789"}
		if text := f.wrong[name]; text != "" && a.Status == lego.StatusInvalid {
			c.Error = &lego.ProblemDetails{Detail: text}
		}
		a.Challenges = append(a.Challenges, c)
	}
	return a, f.call("authorization")
}

func (f *fakeCA) startValidation(_ context.Context, url string) error {
	var order, name string
	if _, err := fmt.Sscan(url, &order, &name); err != nil {
		f.t.Fatal(err)
	}
	o := f.orders[order]
	o.proved[name], o.Status = lego.StatusValid, lego.StatusReady
	if f.wrong[name] != "" {
		o.proved[name] = lego.StatusInvalid
	}
	for _, status := range o.proved {
		switch {
		case status == lego.StatusInvalid:
			o.Status = lego.StatusInvalid
		case status == lego.StatusPending && o.Status == lego.StatusReady:
			o.Status = lego.StatusPending
		}
	}
	return f.call("validate")
}

func (f *fakeCA) finalize(_ context.Context, url string, request []byte) (lego.ExtendedOrder, error) {
	csr, err := x509.ParseCertificateRequest(request)
	if err != nil {
		f.t.Fatal(err)
	}
	if csr.Subject.CommonName != "" {
		f.t.Errorf("the request has the common name %q", csr.Subject.CommonName)
	}
	o := f.orders[url]
	o.chain = f.issue(csr, time.Now().Add(-time.Hour), time.Now().AddDate(0, 0, 90))
	o.Status, o.Certificate = lego.StatusValid, url
	processing := o.Order
	processing.Status = lego.StatusProcessing
	return lego.ExtendedOrder{Order: processing}, f.call("finalize")
}

func (f *fakeCA) issue(csr *x509.CertificateRequest, from, until time.Time) string {
	template := &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), DNSNames: csr.DNSNames, IPAddresses: csr.IPAddresses, NotBefore: from, NotAfter: until}
	der, err := x509.CreateCertificate(rand.Reader, template, f.cert, csr.PublicKey, f.key)
	if err != nil {
		f.t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func (f *fakeCA) getChains(_ context.Context, url string) ([]string, error) {
	chain := f.orders[url].chain
	if f.foreign {
		chain = f.certificate("other", time.Now().Add(-time.Hour), time.Now().Add(time.Hour), "other.example").Chain
	}
	return []string{chain}, f.call("chains")
}

// certificate returns a record with a certificate.
func (f *fakeCA) certificate(ca string, from, until time.Time, names ...string) *Record {
	f.t.Helper()
	key, err := newKey("EC256")
	if err != nil {
		f.t.Fatal(err)
	}
	der, err := newCSR(key, names)
	if err != nil {
		f.t.Fatal(err)
	}
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		f.t.Fatal(err)
	}
	r := &Record{Format: recordFormat, CA: ca, Names: normalizeNames(names), Key: key, Chain: f.issue(csr, from, until)}
	if err := r.check(); err != nil {
		f.t.Fatal(err)
	}
	return r
}
