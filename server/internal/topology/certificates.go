package topology

import "github.com/weirlb/weir/server/internal/plan"

// RefreshCertificates activates the certificates that ACME has obtained since the last reload.
func (t *Topology) RefreshCertificates() {
	if t.loop.Phase().Stopping() {
		return
	}
	was := t.tls.Refresh()
	t.renewClients(was)
	t.Publish()
}

// renewClients gradually closes HTTP connections whose clients would now get another certificate or other TLS settings.
// was is the previous index, or nil if the certificates have not changed.
func (t *Topology) renewClients(was *plan.CertificateIndex) {
	is := t.tls.Certificates()
	changed := func(name string) bool { return was != nil && !plan.SameCertificates(was, is, name) }
	for _, e := range t.http.entrypoints {
		e.Renew(changed)
	}
	for _, l := range t.http3.listeners {
		l.Renew(changed)
	}
}
