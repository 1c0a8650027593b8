package gateway

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/provider"
)

// refuse records that a part of the object has no effect.
func (c *custom) refuse(err error) {
	c.refused = append(c.refused, provider.Refusal{Path: "spec", From: c.object.String(), Reason: err.Error()})
}

// middleware resolves the references in a Middleware.
func (c *custom) middleware(spec map[string]any) (err error) {
	for key := range spec { // package config ignores case, so the references in "Chain" would go unchecked
		if key != "chain" && key != "errors" && (strings.EqualFold(key, "chain") || strings.EqualFold(key, "errors")) {
			return fmt.Errorf("the spec has the unknown field %q: write %s", key, strings.ToLower(key))
		}
	}
	for _, kind := range []string{"basicAuth", "digestAuth"} {
		if auth, ok := spec[kind].(map[string]any); ok {
			if auth["users"], err = c.users(take[string](auth, "secret")); err != nil {
				return err
			}
		}
	}
	if chain, ok := spec["chain"].(map[string]any); ok {
		if chain["middlewares"], err = c.allNamed(chain["middlewares"]); err != nil {
			return err
		}
	}
	if page, ok := spec["errors"].(map[string]any); ok {
		ref, _ := page["service"].(map[string]any)
		if page["service"], err = c.service(c.object.Metadata.Namespace+"/"+c.object.Metadata.Name+"/page", ref); err != nil {
			return err
		}
	}
	auth, _ := spec["forwardAuth"].(map[string]any)
	if tls, ok := auth["tls"].(map[string]any); ok {
		if name := take[string](tls, "caSecret"); name != "" {
			if tls["ca"], err = c.ca(name); err != nil {
				return err
			}
		}
		if name := take[string](tls, "certSecret"); name != "" {
			s, err := c.certificate(name)
			if err != nil {
				return err
			}
			tls["cert"], tls["key"] = string(s.Data.Certificate), string(s.Data.Key)
		}
	}
	return nil
}

// users returns the htpasswd lines in a Secret.
func (c *custom) users(name string) ([]any, error) {
	var all []any
	if s := c.passwords[c.object.Metadata.Namespace+"/"+name]; s != nil {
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
	if s := c.passwords[at]; s != nil {
		texts = append(texts, s.Data.TLSCA, s.Data.CA)
	}
	if s := c.secrets[at]; s != nil {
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
	s := c.secrets[c.object.Metadata.Namespace+"/"+name]
	if s == nil || s.check() != nil {
		return nil, fmt.Errorf("there is no Secret %s of the type %s with a certificate and its key", name, tlsSecret)
	}
	return s, nil
}

// offer defines the certificate of a Secret and adds it to a claim.
func (c *custom) offer(claim *claim, name string) {
	s, err := c.certificate(name)
	if err != nil {
		c.refuse(err)
		return
	}
	claim.certificates = append(claim.certificates, c.addCertificate(s))
}

// certificatesOf replaces the references in a servers transport with the certificates.
func (c *custom) certificatesOf(settings map[string]any) error {
	var authorities, certificates []any
	names := take[[]any](settings, "rootCAsSecrets")
	for _, ref := range listOf(take[[]any](settings, "rootCAs")) {
		if name := textOf(ref, "configMap"); name != "" {
			ca := c.authority(c.object.Metadata.Namespace + "/" + name)
			if ca == "" {
				return fmt.Errorf("there is no ConfigMap %s with a certificate in ca.crt", name)
			}
			authorities = append(authorities, ca)
			continue
		}
		names = append(names, textOf(ref, "secret"))
	}
	for _, name := range names {
		text, _ := name.(string)
		ca, err := c.ca(text)
		if err != nil {
			return err
		}
		authorities = append(authorities, ca)
	}
	for _, name := range take[[]any](settings, "certificatesSecrets") {
		text, _ := name.(string)
		s, err := c.certificate(text)
		if err != nil {
			return err
		}
		certificates = append(certificates, map[string]any{"certFile": string(s.Data.Certificate), "keyFile": string(s.Data.Key)})
	}
	for key, list := range map[string][]any{"rootCAs": authorities, "certificates": certificates} {
		if len(list) > 0 {
			settings[key] = list
		}
	}
	return nil
}

// tlsOption replaces the references in a TLSOption with the CA certificates.
func (c *custom) tlsOption(spec map[string]any) error {
	auth, ok := spec["clientAuth"].(map[string]any)
	if !ok {
		return nil
	}
	var authorities []any
	for _, name := range take[[]any](auth, "secretNames") {
		text, _ := name.(string)
		ca, err := c.ca(text)
		if err != nil {
			return err
		}
		authorities = append(authorities, ca)
	}
	if len(authorities) > 0 {
		auth["caFiles"] = authorities
	}
	return nil
}

// defaultOptions applies the oldest TLSOption named default to all routes that name none, even if their entrypoint terminates TLS. If it is invalid, so are those routes, because it may require client certificates.
func (c *custom) defaultOptions(spec map[string]any, err error) {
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
	c.refuse(fmt.Errorf("only that in the namespace %s is for all routes, see defaultTLSResourcesNamespace", c.TLSNamespace))
	return false
}

// store defines the certificates of the TLSStore named default, including the fallback for unknown server names.
func (c *custom) store(spec map[string]any) error {
	if c.object.Metadata.Name != "default" {
		return errors.New("weir has only the store default")
	}
	if !c.mayBeDefault() {
		return nil
	}
	listed := claim{hosts: []string{allNames}, shared: true}
	for _, ref := range listOf(spec["certificates"]) {
		c.offer(&listed, textOf(ref, "secretName"))
	}
	c.addClaim(c.object.Kind, &c.object.Metadata, "", listed)
	if spec["defaultGeneratedCert"] != nil {
		c.refuse(errors.New("defaultGeneratedCert has no effect: set it in tls.stores.default of a file"))
	}
	first, _ := spec["defaultCertificate"].(map[string]any)
	if first == nil {
		return nil
	}
	if c.has("tls.stores.default") {
		return errors.New("an older TLSStore has a default certificate, too")
	}
	s, err := c.certificate(textOf(first, "secretName"))
	if err == nil {
		c.add("tls.stores.default", c.object.String(), map[string]any{"defaultCertificate": map[string]any{"certFile": string(s.Data.Certificate), "keyFile": string(s.Data.Key)}})
		fallback := claim{certificates: []string{"tls.stores.default@" + CustomProvider + ".defaultCertificate"}, shared: true}
		c.addClaim(c.object.Kind, &c.object.Metadata, "defaultCertificate", fallback)
	}
	return err
}
