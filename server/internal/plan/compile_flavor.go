package plan

import (
	"fmt"

	"github.com/weirlb/weir/internal/flavor"
)

// refuseInSlim records a problem in the slim build, which omits the part that the value at a path needs.
func (c *compiler) refuseInSlim(at, part string) {
	if flavor.Slim {
		c.fail(at, flavor.Omits(part), flavor.Hint)
	}
}

// checkFlavor refuses the providers and the drivers of virtual IPs that this build omits.
func (c *compiler) checkFlavor() {
	needs := func(set bool, at, part string) {
		if set {
			c.refuseInSlim(at, part)
		}
	}
	if p := c.cfg.Providers; p != nil {
		needs(p.ECS != nil, "providers.ecs", "the AWS SDK")
		needs(p.Etcd != nil, "providers.etcd", "the etcd client")
		needs(p.KubernetesCRD != nil, "providers.kubernetesCRD", "the Kubernetes client")
		needs(p.KubernetesGateway != nil, "providers.kubernetesGateway", "the Kubernetes client")
		needs(p.KubernetesIngress != nil, "providers.kubernetesIngress", "the Kubernetes client")
		needs(p.KubernetesIngressNGINX != nil, "providers.kubernetesIngressNGINX", "the Kubernetes client")
		needs(p.KubernetesService != nil, "providers.kubernetesService", "the Kubernetes client")
	}
	if c.cfg.Cluster == nil {
		return
	}
	for i, a := range c.cfg.Cluster.Addresses {
		if d := a.Driver; d != nil {
			at := fmt.Sprintf("cluster.addresses[%d].driver", i)
			needs(d.AWS != nil, at+".aws", "the AWS SDK")
			needs(d.Hetzner != nil, at+".hetzner", "the Hetzner Cloud SDK")
		}
	}
}
