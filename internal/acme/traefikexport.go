package acme

import (
	"bytes"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/file/textfile"
)

// Members that only weir writes to acme.json. Traefik and certificate dumpers ignore them.
const (
	caMember       = "weirCA"       // of a section: the CA, if the section's account does not reveal it
	otherCAsMember = "weirOtherCAs" // of a section: its earlier content for other CAs, by their host
	onDemandMember = "weirOnDemand" // of a certificate: see Record.OnDemand
)

// jsonObject is a JSON object whose members stay as they are unless they are set. As in Traefik, the names of members
// are case-insensitive.
type jsonObject map[string]json.RawMessage

// key returns the spelling that the object has for a name.
func (o jsonObject) key(name string) string {
	for key := range o {
		if strings.EqualFold(key, name) {
			return key
		}
	}
	return name
}

// get decodes a member into v. It leaves v unchanged if the member is missing or has another type.
func (o jsonObject) get(name string, v any) { _ = json.Unmarshal(o[o.key(name)], v) }

func (o jsonObject) set(name string, v any) { o[o.key(name)] = rawJSON(v) }

func rawJSON(v any) json.RawMessage {
	data, _ := json.Marshal(v) // all values in this file can be encoded
	return data
}

// decodeObject returns an empty object if data is empty or is not an object.
func decodeObject(data json.RawMessage) jsonObject {
	var o jsonObject
	if json.Unmarshal(data, &o) != nil || o == nil {
		return make(jsonObject)
	}
	return o
}

// resolverExport is what one resolver contributes to acme.json.
type resolverExport struct {
	*Resolver
	account *account           // nil unless an account is registered
	records map[string]*Record // all unexpired certificates of the resolver's CA, by ID
	wanted  map[string]string  // the main name of each certificate that the resolver manages, by ID; may be empty
}

var errTraefik1 = errors.New("it has the format of Traefik 1, which weir only reads; " +
	"empty the file, and weir writes the current format")

// mergeTraefik returns the content of acme.json with the accounts and certificates of the resolvers. It removes no
// certificate and replaces none by an older one. If nothing changes, it returns data, which must be valid.
func mergeTraefik(data []byte, exports []resolverExport) ([]byte, error) {
	top := decodeObject(textfile.Decode(data))
	if isTraefik1(top) {
		return nil, errTraefik1
	}
	placed := make(map[string]bool) // IDs of the records that belong to some resolver
	for _, e := range exports {
		for id := range e.wanted {
			placed[id] = true
		}
	}
	for _, e := range exports {
		for _, entry := range entriesOf(decodeObject(top[e.Name])) {
			names, _ := describeEntry(entry)
			if e.isIn(top[e.Name]) {
				placed[recordID(e.CA, names)] = true
			}
		}
	}
	changed := false
	for _, e := range exports {
		if section, ok := e.merge(top[e.Name], placed); ok {
			top[e.Name], changed = section, true
		}
	}
	if !changed {
		return data, nil
	}
	return json.MarshalIndent(top, "", "  ")
}

// sectionHost returns the host of the CA that a section belongs to, or "" if it is unknown.
func sectionHost(section json.RawMessage) string {
	var t struct {
		Account *traefikAccount
		CA      string `json:"weirCA"`
	}
	_ = json.Unmarshal(section, &t) // a missing section has no CA
	return (&traefikResolver{Account: t.Account, CA: t.CA}).host()
}

// isIn reports whether a section can have certificates of the resolver's CA.
func (e *resolverExport) isIn(section json.RawMessage) bool {
	host := sectionHost(section)
	return host == "" || host == hostOf(e.CA)
}

// merge returns the resolver's new section, and whether it differs. The section also receives the certificates that
// are not in placed, and merge adds those to placed.
func (e *resolverExport) merge(before json.RawMessage, placed map[string]bool) (json.RawMessage, bool) {
	section, switched := decodeObject(before), !e.isIn(before)
	if switched {
		section = switchCA(section, sectionHost(before), hostOf(e.CA))
	}
	certificatesChanged, accountChanged := e.mergeCertificates(section, placed), e.mergeAccount(section)
	if !certificatesChanged && !accountChanged && (!switched || len(entriesOf(section)) == 0) {
		return before, false
	}
	for _, name := range []string{"Account", "Certificates"} {
		if section[section.key(name)] == nil {
			section.set(name, nil)
		}
	}
	if sectionHost(rawJSON(section)) != hostOf(e.CA) {
		section.set(caMember, e.CA)
	}
	return rawJSON(section), true
}

// switchCA returns the section for another CA. The previous content moves to where only weir reads it, so that a
// staging certificate is never taken for a production one, and a trial with a staging CA loses no certificate.
func switchCA(section jsonObject, from, to string) jsonObject {
	others := decodeObject(section[otherCAsMember])
	next := decodeObject(others[to])
	delete(others, to)
	delete(section, otherCAsMember)
	others[from] = rawJSON(section)
	next.set(otherCAsMember, others)
	return next
}

// mergeAccount adds the account to a section that has none, or updates the URL of the same account. Traefik can only
// use RSA keys; without an account, it registers a new one.
func (e *resolverExport) mergeAccount(section jsonObject) (changed bool) {
	if e.account == nil {
		return false
	}
	signer, _ := decodeKey(e.account.Key) // validated when it was loaded
	key, isRSA := signer.(*rsa.PrivateKey)
	if !isRSA {
		return false
	}
	var old traefikAccount
	section.get("Account", &old)
	entry := make(jsonObject)
	if oldKey, err := parseKey(old.PrivateKey); err == nil && old.Registration != nil {
		if !key.Equal(oldKey) || old.Registration.URI == e.account.URL {
			return false
		}
		section.get("Account", &entry)
	}
	body, keyType := map[string]any{"status": "valid"}, "4096"
	if e.Email != "" {
		body["contact"] = []string{"mailto:" + e.Email}
	}
	if key.N.BitLen() <= 2048 {
		keyType = "2048"
	}
	entry.set("Email", e.Email)
	entry.set("Registration", map[string]any{"body": body, "uri": e.account.URL})
	entry.set("PrivateKey", x509.MarshalPKCS1PrivateKey(key))
	entry.set("KeyType", keyType)
	section.set("Account", entry)
	return true
}

func entriesOf(section jsonObject) (entries []json.RawMessage) {
	section.get("Certificates", &entries)
	return entries
}

// describeEntry returns the names and the leaf of a section's certificate, or nil if it has none.
func describeEntry(entry json.RawMessage) ([]string, *x509.Certificate) {
	var c traefikCertificate
	_ = json.Unmarshal(entry, &c) // an invalid entry has no certificate
	chain := parseCertificates(c.Certificate)
	if len(chain) == 0 {
		return nil, nil
	}
	return certificateNames(chain[0]), chain[0]
}

// mergeCertificates updates the renewed certificates of a section, and appends the new ones.
func (e *resolverExport) mergeCertificates(section jsonObject, placed map[string]bool) (changed bool) {
	entries, present := entriesOf(section), make(map[string]bool)
	for i, entry := range entries {
		names, leaf := describeEntry(entry)
		id := recordID(e.CA, names)
		present[id] = true
		r := e.records[id]
		if r != nil && !bytes.Equal(leaf.Raw, r.leaf().Raw) && !leaf.NotBefore.After(r.leaf().NotBefore) {
			entries[i], changed = withCertificate(decodeObject(entry), r), true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(e.records)) {
		main, wanted := e.wanted[id]
		if present[id] || (!wanted && placed[id]) {
			continue
		}
		entry := make(jsonObject)
		entry.set("domain", traefikDomainOf(e.records[id].Names, main))
		entry.set("Store", "default")
		entries, placed[id], changed = append(entries, withCertificate(entry, e.records[id])), true, true
	}
	if changed {
		section.set("Certificates", entries)
	}
	return changed
}

func withCertificate(entry jsonObject, r *Record) json.RawMessage {
	entry.set("certificate", []byte(r.Chain))
	entry.set("key", []byte(r.Key))
	if r.OnDemand {
		entry.set(onDemandMember, true)
	}
	return rawJSON(entry)
}

// traefikDomain has the names of a certificate. Dumpers name their files after Main.
type traefikDomain struct {
	Main string   `json:"main"`
	SANs []string `json:"sans,omitempty"`
}

// traefikDomainOf uses the shortest name as the main name if main is not among the names.
func traefikDomainOf(names []string, main string) traefikDomain {
	if !slices.Contains(names, main) {
		main = slices.MinFunc(names, func(a, b string) int { return len(a) - len(b) })
	}
	return traefikDomain{main, slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == main })}
}
