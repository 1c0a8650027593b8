package provider

import (
	"fmt"
	"testing"
)

func TestLabelLimit(t *testing.T) {
	o := Object{Name: "container big", Base: "big", Ready: true, Labels: map[string]string{
		"com.example.other": "does not count", "traefik.http.services.big.loadbalancer.server.port": "80",
		"traefik.http.routers.admin.rule": "Path(`/admin`)", "traefik.http.routers.ADMIN.middlewares": "login@file",
	}}
	o.SetAddress("10.0.0.1", 80)
	add := func(i int) { o.Labels[fmt.Sprintf("traefik.http.routers.r%d.rule", i)] = fmt.Sprintf("Path(`/%d`)", i) }
	for i := range maxLabels - 3 {
		add(i)
	}
	if defined, refused := define(&o, Options{Provider: "docker"}); len(defined) != maxLabels-1 || len(refused) > 0 {
		t.Errorf("at the limit: %d definitions, refused: %v", len(defined), refused)
	}
	add(maxLabels)
	defined, refused := define(&o, Options{Provider: "docker"})
	if len(defined) != 1 || len(refused) != 1 || defined[0].value.(map[string]any)["too many labels"] == nil {
		t.Errorf("beyond the limit: %d definitions, want only the invalid protected router; refused: %v", len(defined), refused)
	}
}
