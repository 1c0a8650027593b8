package admin

// AddressPool counts the addresses of one family in a pool for Kubernetes Services.
type AddressPool struct {
	Name, Family string
	Used         int
	Free         float64
}

func addressPoolFamilies() []family {
	all := func(s *snapshot) []labelled[AddressPool] {
		return label(s.AddressPools, func(p *AddressPool) labels { return labelsOf("pool", p.Name, "family", p.Family) })
	}
	return metricsOf(all, nil, []metricInfo[AddressPool]{
		{"weir_address_pool_used_addresses", "Addresses of the pool that Kubernetes Services or Nodes have.", gauge,
			func(p *AddressPool) float64 { return float64(p.Used) }},
		{"weir_address_pool_free_addresses", "Addresses of the pool that remain for new Kubernetes Services.", gauge,
			func(p *AddressPool) float64 { return p.Free }},
	})
}
