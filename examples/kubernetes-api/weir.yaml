# One endpoint for three Kubernetes API servers: kubeadm init --control-plane-endpoint 192.0.2.10:8443
# Use this file unchanged on the three control plane hosts. TLS passes through, so client certificates work.
listen:
  kube-api:
    address: ":8443"
    servers: ["192.0.2.21:6443", "192.0.2.22:6443", "192.0.2.23:6443"]
    strategy: leastconn
    healthCheck:
      type: http
      path: /readyz # needs anonymous access, which is kubeadm's default
      timeout: 3s
      tls: { insecureSkipVerify: true } # once the cluster exists: rootCAs: [/etc/kubernetes/pki/ca.crt]

cluster:
  join: [192.0.2.21, 192.0.2.22, 192.0.2.23]
  keyFile: cluster.key
  addresses:
    - address: 192.0.2.10
