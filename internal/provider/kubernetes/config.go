package kubernetes

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/file/textfile"
)

// Config holds the address of an API server and the credentials for it.
type Config struct {
	Server    string // such as https://10.96.0.1:443
	Namespace string // the namespace of this process; "default" if it is unknown
	token     func() (string, error)
	tls       func() (*tls.Config, error)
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
	namespace, _ := fileReader(filepath.Join(dir, "namespace"))() // if it is missing, "default" applies
	return &Config{
		Server: "https://" + address, Namespace: cmp.Or(namespace, "default"),
		token: fileReader(filepath.Join(dir, "token")),
		tls:   tlsSettings{file: filepath.Join(dir, "ca.crt")}.client,
	}
}

// fileReader returns a function that rereads a file on each call, because tokens are rotated.
func fileReader(name string) func() (string, error) {
	return func() (string, error) {
		text, err := textfile.Read(name, textfile.MaxSize)
		return strings.TrimSpace(string(text)), err
	}
}

// Override returns a copy in which each non-empty argument replaces its setting. token may be an absolute file path.
func (c *Config) Override(server, token, caFile string) *Config {
	o := *c
	o.Server, o.Namespace = cmp.Or(strings.TrimRight(server, "/"), c.Server), cmp.Or(c.Namespace, "default")
	switch {
	case strings.HasPrefix(token, "/"):
		o.token = fileReader(token)
	case token != "":
		o.token = func() (string, error) { return token, nil }
	}
	if caFile != "" || c.tls == nil {
		o.tls = tlsSettings{file: caFile}.client
	}
	return &o
}

// tlsSettings holds the TLS settings for the API server: the trusted CAs and the client certificate.
type tlsSettings struct {
	file          string // CA file, used if data is empty; without either, the system's CAs apply
	data          []byte
	name          string // server name; empty means the host of the URL
	insecure      bool
	cert, certKey string // files of the client certificate, used if pair is empty
	pair          [2][]byte
}

// client rereads the files on each call, because CAs and certificates are rotated.
func (a tlsSettings) client() (*tls.Config, error) {
	c := &tls.Config{ServerName: a.name, InsecureSkipVerify: a.insecure}
	pem, err := dataOrFile(a.data, a.file)
	if err != nil {
		return nil, err
	}
	if len(pem) > 0 {
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s holds no certificate of a CA", cmp.Or(a.file, "certificate-authority-data"))
		}
	}
	cert, err := dataOrFile(a.pair[0], a.cert)
	if err != nil || len(cert) == 0 {
		return c, err
	}
	key, err := dataOrFile(a.pair[1], a.certKey)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	c.Certificates = []tls.Certificate{pair}
	return c, err
}

// dataOrFile returns data if there is any, or else the content of file if one is named.
func dataOrFile(data []byte, file string) ([]byte, error) {
	if len(data) > 0 || file == "" {
		return data, nil
	}
	return textfile.Read(file, textfile.MaxSize)
}

// kubeconfig holds the fields of a kubeconfig file that weir uses.
type kubeconfig struct {
	Current  string `yaml:"current-context"`
	Contexts []struct {
		Name    string
		Context struct{ Cluster, User, Namespace string }
	}
	Clusters []struct {
		Name    string
		Cluster struct {
			Server   string
			CA       string `yaml:"certificate-authority"`
			CAData   string `yaml:"certificate-authority-data"`
			Name     string `yaml:"tls-server-name"`
			Insecure bool   `yaml:"insecure-skip-tls-verify"`
		}
	}
	Users []struct {
		Name string
		User struct {
			Token     string
			TokenFile string    `yaml:"tokenFile"`
			Cert      string    `yaml:"client-certificate"`
			CertData  string    `yaml:"client-certificate-data"`
			Key       string    `yaml:"client-key"`
			KeyData   string    `yaml:"client-key-data"`
			Exec      yaml.Node `yaml:"exec"`
		}
	}
}

// FromFile returns the current context of a kubeconfig file.
func FromFile(name string) (*Config, error) {
	text, err := textfile.Read(name, textfile.MaxSize)
	if err != nil {
		return nil, err
	}
	var k kubeconfig
	if err := yaml.Unmarshal(text, &k); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	c, err := k.current(filepath.Dir(name))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return c, nil
}

// current returns the current context. Relative paths are resolved against dir.
func (k *kubeconfig) current(dir string) (*Config, error) {
	file := func(name string) string {
		if name == "" || filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(dir, name)
	}
	c := new(Config)
	var cluster, user string
	for _, x := range k.Contexts {
		if x.Name == k.Current {
			cluster, user, c.Namespace = x.Context.Cluster, x.Context.User, cmp.Or(x.Context.Namespace, "default")
		}
	}
	var a tlsSettings
	var err error
	decoded := func(text string) []byte {
		data, invalid := base64.StdEncoding.DecodeString(text)
		err = cmp.Or(err, invalid)
		return data
	}
	for _, x := range k.Clusters {
		if x.Name == cluster {
			c.Server = strings.TrimRight(x.Cluster.Server, "/")
			a.file, a.data = file(x.Cluster.CA), decoded(x.Cluster.CAData)
			a.name, a.insecure = x.Cluster.Name, x.Cluster.Insecure
		}
	}
	if c.Server == "" {
		return nil, fmt.Errorf("the context %q names no server", k.Current)
	}
	for _, x := range k.Users {
		if x.Name != user {
			continue
		}
		u := x.User
		if u.Exec.Kind != 0 {
			return nil, fmt.Errorf("the user %q logs in by a program, which weir does not start: use the token of a "+
				"service account", user)
		}
		a.cert, a.certKey, a.pair = file(u.Cert), file(u.Key), [2][]byte{decoded(u.CertData), decoded(u.KeyData)}
		if u.TokenFile != "" {
			c.token = fileReader(file(u.TokenFile))
		} else if u.Token != "" {
			c.token = func() (string, error) { return u.Token, nil }
		}
	}
	if err != nil {
		return nil, errors.New("certificate data is not base64")
	}
	c.tls = a.client
	return c, nil
}
