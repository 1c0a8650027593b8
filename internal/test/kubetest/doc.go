// Package kubetest tests Services of type LoadBalancer with a real API server and real kube-proxies in network
// namespaces. There are no kubelets or controllers, so the tests write Nodes and EndpointSlices themselves.
package kubetest
