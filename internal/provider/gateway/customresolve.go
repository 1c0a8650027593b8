package gateway

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// refuse records that a part of the object has no effect.
func (c *custom) refuse(err error) {
	c.deps.refuse(provider.Refusal{Path: "spec", From: c.object.String(), Reason: err.Error()})
}

// middleware resolves the references in a Middleware.
func (c *custom) middleware(spec dynamic.Tree) (err error) {
	for key := range spec { // package config ignores case, so the references in "Chain" would go unchecked
		for _, kind := range []string{"chain", "anyOf", "errors"} {
			if key != kind && strings.EqualFold(key, kind) {
				return fmt.Errorf("the spec has the unknown field %q: write %s", key, kind)
			}
		}
	}
	for _, kind := range []string{"basicAuth", "digestAuth"} {
		if auth := spec.Child(kind); auth != nil {
			if auth["users"], err = c.users(dynamic.Take[string](auth, "secret")); err != nil {
				return err
			}
		}
	}
	for _, kind := range []string{"chain", "anyOf"} {
		if chain := spec.Child(kind); chain != nil {
			if chain["middlewares"], err = c.allNamed(chain); err != nil {
				return err
			}
		}
	}
	if page := spec.Child("errors"); page != nil {
		name := c.object.Metadata.Key() + "/page"
		if page["service"], err = c.service(name, page.Child("service")); err != nil {
			return err
		}
	}
	if _, err := c.pluginSecrets(spec["plugin"]); err != nil {
		return err
	}
	tls := spec.Child("forwardAuth").Child("tls")
	if name := dynamic.Take[string](tls, "caSecret"); name != "" {
		if tls["ca"], err = c.ca(name); err != nil {
			return err
		}
	}
	if name := dynamic.Take[string](tls, "certSecret"); name != "" {
		s, err := c.certificate(name)
		if err != nil {
			return err
		}
		tls["cert"], tls["key"] = string(s.Data.Certificate), string(s.Data.Key)
	}
	return nil
}

// users returns the htpasswd lines in a Secret.
func (c *custom) users(name string) (all []string, err error) {
	if s := c.secrets.opaque(c.object.Metadata.Namespace + "/" + name); s != nil {
		for line := range strings.Lines(cmp.Or(string(s.Data.Users), string(s.Data.Auth))) { // Traefik accepts any key
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				all = append(all, line)
			}
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no Secret %s of the type Opaque with users under the key users or auth", name)
	}
	return all, nil
}

// ca returns the CA certificate in a Secret.
func (c *custom) ca(name string) (string, error) {
	at := c.object.Metadata.Namespace + "/" + name
	var texts [][]byte
	if s := c.secrets.opaque(at); s != nil {
		texts = append(texts, s.Data.TLSCA, s.Data.CA)
	}
	if s := c.secrets.certificate(at); s != nil {
		texts = append(texts, s.Data.CA)
	}
	for _, text := range texts {
		if x509.NewCertPool().AppendCertsFromPEM(text) {
			return string(text), nil
		}
	}
	return "", fmt.Errorf("there is no Secret %s with the certificate of a CA in ca.crt or tls.ca", name)
}

// certificate returns a TLS Secret with a valid key pair.
func (c *custom) certificate(name string) (*Secret, error) {
	s := c.secrets.certificate(c.object.Metadata.Namespace + "/" + name)
	if s == nil || s.check() != nil {
		return nil, fmt.Errorf("there is no Secret %s of the type %s or Opaque with a certificate and its key", name, tlsSecret)
	}
	return s, nil
}

func (c *custom) claimCertificate(claim *claim, name string) {
	s, err := c.certificate(name)
	if err != nil {
		c.refuse(err)
		return
	}
	claim.certificates = append(claim.certificates, c.addCertificate(s))
}

// certificatesOf replaces the references in a servers transport with the certificates.
func (c *custom) certificatesOf(settings dynamic.Tree) error {
	var resolved dynamic.Transport
	names := dynamic.Take[[]any](settings, "rootCAsSecrets")
	for _, value := range dynamic.Take[[]any](settings, "rootCAs") {
		name := dynamic.AsTree(value).Text("configMap")
		if name == "" {
			names = append(names, dynamic.AsTree(value).Text("secret"))
			continue
		}
		ca := c.configMapCA(c.object.Metadata.Namespace + "/" + name)
		if ca == "" {
			return fmt.Errorf("there is no ConfigMap %s with a certificate in ca.crt", name)
		}
		resolved.RootCAs = append(resolved.RootCAs, ca)
	}
	fromSecrets, err := c.cas(names)
	if err != nil {
		return err
	}
	resolved.RootCAs = append(resolved.RootCAs, fromSecrets...)
	for _, name := range dynamic.Take[[]any](settings, "certificatesSecrets") {
		text, _ := name.(string)
		s, err := c.certificate(text)
		if err != nil {
			return err
		}
		resolved.Certificates = append(resolved.Certificates, s.keyPair())
	}
	maps.Copy(settings, dynamic.AsTree(dynamic.Encode(resolved)))
	return nil
}

// cas returns the CA certificates in the Secrets with the given names.
func (c *custom) cas(names []any) (all []string, err error) {
	for _, name := range names {
		text, _ := name.(string)
		ca, err := c.ca(text)
		if err != nil {
			return nil, err
		}
		all = append(all, ca)
	}
	return all, nil
}

// tlsOption replaces the references in a TLSOption with the CA certificates.
func (c *custom) tlsOption(spec dynamic.Tree) error {
	auth := spec.Child("clientAuth")
	authorities, err := c.cas(dynamic.Take[[]any](auth, "secretNames"))
	maps.Copy(auth, dynamic.AsTree(dynamic.Encode(dynamic.ClientAuth{CAFiles: authorities})))
	return err
}

// defaultOptions applies the oldest TLSOption named default to all routes that name none, even if their entrypoint
// terminates TLS. If it is invalid, so are those routes, because it may require client certificates.
func (c *custom) defaultOptions(spec dynamic.Tree, err error) {
	if !c.mayBeDefault() {
		return
	}
	if c.has("tls.options.default") {
		c.refuse(errors.New("an older TLSOption is called default, too: only that one is for routes that name none"))
		return
	}
	if err != nil {
		spec = invalid(err)
	}
	c.add("tls.options.default", c.object.String(), spec)
}

// mayBeDefault reports whether an object named default may apply to all routes, and records a refusal if not.
func (c *custom) mayBeDefault() bool {
	if c.TLSNamespace == "" || c.object.Metadata.Namespace == c.TLSNamespace {
		return true
	}
	c.refuse(fmt.Errorf("only that in the namespace %s is for all routes, see defaultTLSResourcesNamespace",
		c.TLSNamespace))
	return false
}

// store defines the certificates of the TLSStore named default, including the fallback for unknown server names.
func (c *custom) store(spec dynamic.Tree) error {
	if c.object.Metadata.Name != "default" {
		return errors.New("weir has only the store default")
	}
	if !c.mayBeDefault() {
		return nil
	}
	listed := claim{hosts: []string{allNames}, shared: true}
	for _, ref := range spec.Children("certificates") {
		c.claimCertificate(&listed, ref.Text("secretName"))
	}
	c.addClaim(c.object.Kind, &c.object.Metadata, "", listed)
	if spec["defaultGeneratedCert"] != nil {
		c.refuse(errors.New("defaultGeneratedCert has no effect: set it in tls.stores.default of a file"))
	}
	first := spec.Child("defaultCertificate")
	if first == nil {
		return nil
	}
	if c.has("tls.stores.default") {
		return errors.New("an older TLSStore has a default certificate, too")
	}
	s, err := c.certificate(first.Text("secretName"))
	if err == nil {
		c.add("tls.stores.default", c.object.String(), dynamic.TLSStore{DefaultCertificate: s.keyPair()})
		const path = "tls.stores.default@" + CustomProvider + ".defaultCertificate"
		fallback := claim{certificates: []string{path}, shared: true}
		c.addClaim(c.object.Kind, &c.object.Metadata, "defaultCertificate", fallback)
	}
	return err
}
