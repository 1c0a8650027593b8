//go:build !slim

package kubernetes

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	_ "k8s.io/client-go/plugin/pkg/client/auth/oidc" // for auth-provider in a kubeconfig
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/weirlb/weir/internal/file/textfile"
)

// Config holds the address of an API server and the credentials for it.
type Config struct {
	Server    string // such as https://10.96.0.1:443
	Namespace string // the namespace of this process; "default" if it is unknown
	// load returns the current settings. It is called again after a failure, because credentials are renewed.
	load func() (*rest.Config, error)
}

// account is the directory of a pod's service account.
const account = "/var/run/secrets/kubernetes.io/serviceaccount"

// InCluster returns the configuration that Kubernetes provides to a pod. ok is false outside a pod.
func InCluster() (c *Config, ok bool) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, false
	}
	return inCluster(account, net.JoinHostPort(host, port)), true
}

func inCluster(dir, address string) *Config {
	namespace, _ := textfile.Read(filepath.Join(dir, "namespace"), textfile.MaxSize) // if missing, "default" applies
	c := &Config{Namespace: strings.TrimSpace(string(namespace))}
	return c.Override("https://"+address, filepath.Join(dir, "token"), filepath.Join(dir, "ca.crt"))
}

// Override returns a copy in which each non-empty argument replaces its setting. token may be an absolute file path.
func (c *Config) Override(server, token, caFile string) *Config {
	o := &Config{Server: cmp.Or(strings.TrimRight(server, "/"), c.Server), Namespace: cmp.Or(c.Namespace, "default")}
	o.load = func() (r *rest.Config, err error) {
		if c.load == nil {
			r = new(rest.Config)
		} else if r, err = c.load(); err != nil {
			return nil, err
		}
		r.Host = o.Server
		switch {
		case strings.HasPrefix(token, "/"):
			r.BearerToken, r.BearerTokenFile = "", token
		case token != "":
			r.BearerToken, r.BearerTokenFile = token, ""
		}
		if caFile != "" {
			r.CAData, r.CAFile = nil, caFile
		}
		return r, nil
	}
	return o
}

// FromFile returns the current context of a kubeconfig file, or of several that are separated by colons.
func FromFile(names string) (*Config, error) {
	rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: names}
	if _, err := os.Stat(names); err != nil && strings.Contains(names, ":") {
		rules = &clientcmd.ClientConfigLoadingRules{Precedence: filepath.SplitList(names)}
	}
	first, err := rules.Load()
	if err != nil {
		return nil, err
	}
	name := first.CurrentContext // a later "kubectl config use-context" must not move weir to another cluster
	context, cluster := findContext(first, name)
	if cluster == nil {
		return nil, fmt.Errorf("%s: the context %q names no server", names, name)
	}
	return &Config{
		Server: strings.TrimRight(cluster.Server, "/"), Namespace: cmp.Or(context.Namespace, "default"),
		load: func() (*rest.Config, error) { return loadContext(rules, name) },
	}, nil
}

// findContext returns a context and its cluster, or nil unless both exist.
func findContext(file *api.Config, name string) (*api.Context, *api.Cluster) {
	if context := file.Contexts[name]; context != nil {
		if cluster := file.Clusters[context.Cluster]; cluster != nil && cluster.Server != "" {
			return context, cluster
		}
	}
	return nil, nil
}

// loadContext reads the kubeconfig files and returns the settings of a context.
func loadContext(rules *clientcmd.ClientConfigLoadingRules, name string) (*rest.Config, error) {
	file, err := rules.Load()
	if err != nil {
		return nil, err
	}
	_, cluster := findContext(file, name)
	if cluster == nil {
		return nil, fmt.Errorf("the kubeconfig no longer has a server for the context %q", name)
	}
	server := strings.TrimRight(cluster.Server, "/")
	cluster.Server = strings.Replace(server, "http://", "https://", 1) // client-go drops the credentials for http
	if cluster.InsecureSkipTLSVerify {                                 // client-go rejects a CA in this case
		cluster.CertificateAuthority, cluster.CertificateAuthorityData = "", nil
	}
	r, err := clientcmd.NewNonInteractiveClientConfig(*file, name, new(clientcmd.ConfigOverrides), rules).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	r.Host = server
	if r.ExecProvider != nil {
		r.ExecProvider.StdinUnavailable = true
	}
	return r, nil
}
