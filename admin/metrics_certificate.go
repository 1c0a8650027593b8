package admin

// certificateFamilies returns the metrics of certificates. A renewed certificate continues its predecessor's series.
func certificateFamilies() []family {
	all := func(s *snapshot) []labelled[CertificateExpiry] {
		return label(s.Expiries, func(c *CertificateExpiry) labels { return labelsOf("file", c.File, "name", c.Name) })
	}
	return metricsOf(all, nil, []metricInfo[CertificateExpiry]{
		{"weir_certificate_expiry_timestamp_seconds", "Time at which the certificate expires, as Unix time.", gauge, func(c *CertificateExpiry) float64 { return unixSeconds(c.At) }},
	})
}
