package dns

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// cloud plays the servers of a DNS provider, which has the zone example.test with TXT records. Wrong credentials get 403.
type cloud struct {
	t       *testing.T
	mu      sync.Mutex
	records map[string][]string // by name
	pending map[string]int      // changes, with how often somebody has to ask for them
	machine bool                // it knows this machine, which needs no credentials
	slow    bool                // the first change takes time
}

// network returns a network in which all hosts are the cloud's.
func (c *cloud) network(serve func(w http.ResponseWriter, r *http.Request, body []byte), hosts ...string) Network {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			c.t.Error(err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		serve(w, r, body)
	})
	plain, secure := httptest.NewServer(handler), httptest.NewUnstartedServer(handler)
	authority := weirtest.CA(c.t)
	secure.TLS = &tls.Config{Certificates: []tls.Certificate{authority.Server(hosts...).TLS}}
	secure.StartTLS()
	c.t.Cleanup(func() { plain.Close(); secure.Close() })
	return Network{roots: authority.Pool(), Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		to := plain.Listener
		if _, port, _ := net.SplitHostPort(address); port == "443" {
			to = secure.Listener
		}
		return new(net.Dialer).DialContext(ctx, network, to.Addr().String())
	}}
}

// change replaces the records of a name.
func (c *cloud) change(name string, records []string) (id string) {
	if c.records[name] = records; len(records) == 0 {
		delete(c.records, name)
	}
	id = fmt.Sprint("C", len(c.pending))
	if c.pending[id] = 1; c.slow && len(c.pending) == 1 {
		c.pending[id] = 2
	}
	return id
}

func (c *cloud) isPending(id string) bool {
	c.pending[id]--
	return c.pending[id] > 0
}

func newCloud(t *testing.T) *cloud {
	return &cloud{t: t, pending: make(map[string]int), records: map[string][]string{"_acme-challenge.www.example.test.": {"of another program"}}}
}

// use adds and removes the records of a name and its wildcard.
func (c *cloud) use(open func(environment, *dnsClient) (txtProvider, error), env environment, client *dnsClient) {
	c.t.Helper()
	client.pollInterval = time.Millisecond
	p, err := open(env, client)
	if err != nil {
		c.t.Fatal(err)
	}
	const www, other = "_acme-challenge.www.example.test.", "_acme-challenge.other.example.test."
	one, two, three := txtRecord{name: www, value: "one"}, txtRecord{name: www, value: "two"}, txtRecord{name: other, value: "three"}
	steps := []struct {
		do   func(context.Context, txtRecord) error
		r    txtRecord
		want map[string][]string
	}{
		{p.add, one, map[string][]string{www: {"of another program", "one"}}},
		{p.add, two, map[string][]string{www: {"of another program", "one", "two"}}},
		{p.add, three, map[string][]string{www: {"of another program", "one", "two"}, other: {"three"}}},
		{p.remove, one, map[string][]string{www: {"of another program", "two"}, other: {"three"}}},
		{p.remove, two, map[string][]string{www: {"of another program"}, other: {"three"}}},
		{p.remove, three, map[string][]string{www: {"of another program"}}},
	}
	for i, s := range steps {
		if err := s.do(c.t.Context(), s.r); err != nil {
			c.t.Fatalf("step %d: %v", i, err)
		}
		c.mu.Lock()
		got := maps.Clone(c.records)
		c.mu.Unlock()
		if diff := cmp.Diff(s.want, got); diff != "" {
			c.t.Fatalf("after step %d (-want +got):\n%s", i, diff)
		}
	}
	if p, ok := p.(recordSetProvider); ok {
		if err := p.waitForChanges(c.t.Context()); err != nil {
			c.t.Error(err)
		}
		for id, questions := range c.pending {
			if questions > 0 && c.slow {
				c.t.Errorf("the change %s is not waited for", id)
			}
		}
	}
	if c.machine {
		return
	}
	if p, err := open(func(string) string { return "" }, client); err == nil && p.add(c.t.Context(), one) == nil {
		c.t.Error("works without credentials")
	}
}

// quoted are records as Route 53 and Google write them.
func quoted(records []string) (all []string) {
	for _, r := range records {
		all = append(all, `"`+r+`"`)
	}
	return all
}

func unquoted(records []string) (all []string) {
	for _, r := range records {
		all = append(all, strings.Trim(r, `"`))
	}
	return all
}

// The examples of AWS's documentation.
func TestAWSSignature(t *testing.T) {
	keys := awsCredentials{ID: "AKIDEXAMPLE", Secret: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"}
	now := time.Date(2015, 8, 30, 12, 36, 0, 0, time.UTC)
	for query, want := range map[string]string{
		"":                            "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31",
		"Param1=value1&Param2=value2": "b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500",
	} {
		u := &url.URL{Scheme: "https", Host: "example.amazonaws.com", Path: "/", RawQuery: query}
		got := keys.sign(http.MethodGet, u, nil, "service", "us-east-1", now).Get("Authorization")
		if full := "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, SignedHeaders=host;x-amz-date, Signature=" + want; got != full {
			t.Errorf("%q:\n%s\nwant\n%s", query, got, full)
		}
	}
}

// route53Server plays Route 53 for one pair of keys.
func route53Server(c *cloud, keys awsCredentials) func(w http.ResponseWriter, r *http.Request, body []byte) {
	return func(w http.ResponseWriter, r *http.Request, body []byte) {
		date, err := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
		signed := keys.sign(r.Method, &url.URL{Host: r.Host, Path: r.URL.Path, RawQuery: r.URL.RawQuery}, body, "route53", "us-east-1", date)
		if err != nil || time.Since(date).Abs() > 5*time.Minute || r.Header.Get("Authorization") != signed.Get("Authorization") || r.Header.Get("X-Amz-Security-Token") != keys.Token {
			http.Error(w, "<ErrorResponse><Error><Code>SignatureDoesNotMatch</Code></Error></ErrorResponse>", http.StatusForbidden)
			return
		}
		const zone = "/2013-04-01/hostedzone/Z1/rrset"
		switch query := r.URL.Query(); r.Method + " " + r.URL.Path {
		case "GET /2013-04-01/hostedzonesbyname": // from the name on, in the order of DNS
			fmt.Fprint(w, `<ListHostedZonesByNameResponse xmlns="https://route53.amazonaws.com/doc/2013-04-01/"><HostedZones>`+
				`<HostedZone><Id>/hostedzone/Z0</Id><Name>example.test.</Name><Config><PrivateZone>true</PrivateZone></Config></HostedZone>`+
				`<HostedZone><Id>/hostedzone/Z1</Id><Name>example.test.</Name><Config><PrivateZone>false</PrivateZone></Config></HostedZone></HostedZones></ListHostedZonesByNameResponse>`)
		case "GET " + zone:
			name := query.Get("name")
			if c.records[name] == nil { // the next one
				fmt.Fprint(w, `<ListResourceRecordSetsResponse><ResourceRecordSets><ResourceRecordSet><Name>zzz.example.test.</Name><Type>TXT</Type><TTL>1</TTL>`+
					`<ResourceRecords><ResourceRecord><Value>"x"</Value></ResourceRecord></ResourceRecords></ResourceRecordSet></ResourceRecordSets></ListResourceRecordSetsResponse>`)
				return
			}
			fmt.Fprintf(w, `<ListResourceRecordSetsResponse xmlns="https://route53.amazonaws.com/doc/2013-04-01/"><ResourceRecordSets><ResourceRecordSet><Name>%s</Name><Type>TXT</Type><TTL>77</TTL><ResourceRecords>`, name)
			for _, r := range quoted(c.records[name]) {
				fmt.Fprintf(w, "<ResourceRecord><Value>%s</Value></ResourceRecord>", r)
			}
			fmt.Fprint(w, "</ResourceRecords></ResourceRecordSet></ResourceRecordSets></ListResourceRecordSetsResponse>")
		case "POST " + zone:
			var change struct {
				XMLName xml.Name `xml:"https://route53.amazonaws.com/doc/2013-04-01/ ChangeResourceRecordSetsRequest"`
				Changes []struct {
					Action string
					Set    awsRecordSet `xml:"ResourceRecordSet"`
				} `xml:"ChangeBatch>Changes>Change"`
			}
			if err := xml.Unmarshal(body, &change); err != nil || len(change.Changes) != 1 || change.Changes[0].Set.Type != "TXT" {
				http.Error(w, fmt.Sprintf("%v: %s", err, body), http.StatusBadRequest)
				return
			}
			set, records := change.Changes[0].Set, []string(nil)
			for _, r := range set.Records {
				records = append(records, r.Value)
			}
			if change.Changes[0].Action == "DELETE" {
				if set.TTL != 77 || !slices.Equal(records, quoted(c.records[set.Name])) {
					http.Error(w, "<Code>InvalidChangeBatch</Code>", http.StatusBadRequest)
					return
				}
				records = nil
			}
			fmt.Fprintf(w, "<ChangeResourceRecordSetsResponse><ChangeInfo><Id>/change/%s</Id><Status>PENDING</Status></ChangeInfo></ChangeResourceRecordSetsResponse>", c.change(set.Name, unquoted(records)))
		default:
			status := "INSYNC"
			if c.isPending(strings.TrimPrefix(r.URL.Path, "/2013-04-01/change/")) {
				status = "PENDING"
			}
			fmt.Fprintf(w, "<GetChangeResponse><ChangeInfo><Id>%s</Id><Status>%s</Status></ChangeInfo></GetChangeResponse>", r.URL.Path, status)
		}
	}
}

func TestRoute53(t *testing.T) {
	keys := awsCredentials{ID: "AKID", Secret: "secret", Token: "token"}
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	credentials := write("credentials", "[default]\naws_access_key_id = other\n\n[dns]\naws_access_key_id = AKID\naws_secret_access_key=secret\naws_session_token = token\n")
	for name, env := range map[string]environment{
		"variables": env("AWS_ACCESS_KEY_ID", "AKID", "AWS_SECRET_ACCESS_KEY", "secret", "AWS_SESSION_TOKEN", "token"),
		"secret":    env("AWS_ACCESS_KEY_ID", "AKID", "AWS_SECRET_ACCESS_KEY_FILE", write("secret", "secret\n"), "AWS_SESSION_TOKEN", "token"),
		"file":      env("AWS_SHARED_CREDENTIALS_FILE", credentials, "AWS_PROFILE", "dns", "AWS_HOSTED_ZONE_ID", "Z1"),
		"pod":       env("AWS_ROLE_ARN", "arn:pod", "AWS_WEB_IDENTITY_TOKEN_FILE", write("identity", "web"), "AWS_REGION", "eu-west-1"),
		"role":      env("AWS_ACCESS_KEY_ID", "own", "AWS_SECRET_ACCESS_KEY", "own", "AWS_ASSUME_ROLE_ARN", "arn:dns", "AWS_EXTERNAL_ID", "x"),
		"container": env("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://169.254.170.23/v1/credentials", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", write("pod", "pod-token")),
		"machine":   env("AWS_WAIT_FOR_RECORD_SETS_CHANGED", "true"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			dns := route53Server(c, keys)
			const keysJSON = `{"Code": "Success", "AccessKeyId": "AKID", "SecretAccessKey": "secret", "Token": "token", "Expiration": "2099-01-01T00:00:00Z"}`
			network := c.network(func(w http.ResponseWriter, r *http.Request, body []byte) {
				form, _ := url.ParseQuery(string(body))
				give := func(ok bool, text string) {
					if !ok {
						w.WriteHeader(http.StatusForbidden)
						text = "refused"
					}
					fmt.Fprint(w, text)
				}
				const credentials = "<Credentials><AccessKeyId>AKID</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token</SessionToken></Credentials>"
				switch r.Method + " " + r.Host + r.URL.Path {
				case "POST sts.eu-west-1.amazonaws.com/":
					give(form.Get("Action") == "AssumeRoleWithWebIdentity" && form.Get("RoleArn") == "arn:pod" && form.Get("WebIdentityToken") == "web" && r.Header.Get("Authorization") == "", // AWS refuses a signature without a key
						"<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>"+credentials+"</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>")
				case "POST sts.us-east-1.amazonaws.com/":
					give(strings.Contains(r.Header.Get("Authorization"), "Credential=own/") && form.Get("RoleArn") == "arn:dns" && form.Get("ExternalId") == "x",
						"<AssumeRoleResponse><AssumeRoleResult>"+credentials+"</AssumeRoleResult></AssumeRoleResponse>")
				case "GET 169.254.170.23/v1/credentials":
					give(r.Header.Get("Authorization") == "pod-token", keysJSON)
				case "PUT 169.254.169.254/latest/api/token":
					give(name == "machine" && r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds") != "", "session")
				case "GET 169.254.169.254/latest/meta-data/iam/security-credentials/":
					give(r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session", "balancer")
				case "GET 169.254.169.254/latest/meta-data/iam/security-credentials/balancer":
					give(r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session", keysJSON)
				default:
					dns(w, r, body)
				}
			}, "route53.amazonaws.com", "sts.us-east-1.amazonaws.com", "sts.eu-west-1.amazonaws.com")
			c.machine, c.slow = name == "machine", name == "machine"
			c.use(openRoute53, env, &dnsClient{net: network})
		})
	}
}

var testRSAKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// rsaKeyPEM returns a key of the test, also in PEM format.
func rsaKeyPEM(t *testing.T) (*rsa.PrivateKey, string) {
	t.Helper()
	key, err := testRSAKey()
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// claimsOf verifies a JSON Web Token and returns its header and claims.
func claimsOf(key *rsa.PublicKey, token string) (header, claims map[string]any) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil, nil
	}
	signature, _ := base64.RawURLEncoding.DecodeString(parts[2])
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	if rsa.VerifyPKCS1v15(key, crypto.SHA256, sum[:], signature) != nil {
		return nil, nil
	}
	for i, into := range []*map[string]any{&header, &claims} {
		text, _ := base64.RawURLEncoding.DecodeString(parts[i])
		if json.Unmarshal(text, into) != nil {
			return nil, nil
		}
	}
	return header, claims
}

func TestGoogle(t *testing.T) {
	key, text := rsaKeyPEM(t)
	account, err := json.Marshal(map[string]string{
		"type": "service_account", "project_id": "p", "private_key_id": "k1", "private_key": text, "client_email": "weir@p.example", "token_uri": "https://oauth2.googleapis.com/token",
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "account.json")
	if err := os.WriteFile(file, account, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, env := range map[string]environment{
		"file":    env("GCE_SERVICE_ACCOUNT_FILE", file),
		"default": env("GOOGLE_APPLICATION_CREDENTIALS", file, "GCE_ZONE_ID", "public"),
		"user":    env("GCE_PROJECT", "p", "GCE_SERVICE_ACCOUNT", `{"type": "authorized_user", "client_id": "c", "client_secret": "s", "refresh_token": "r"}`),
		"other":   env("GCE_SERVICE_ACCOUNT", string(account), "GCE_IMPERSONATE_SERVICE_ACCOUNT", "dns@p.example"),
		"token":   env("GCE_ACCESS_TOKEN", "granted", "GCE_PROJECT", "p"),
		"machine": env("GCE_METADATA_HOST", "metadata.google.internal"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			c.machine, c.slow = name == "machine", name == "machine"
			network := c.network(func(w http.ResponseWriter, r *http.Request, body []byte) {
				const project = "dns.googleapis.com/dns/v1/projects/p/managedZones"
				at, authorized := r.Host+r.URL.Path, r.Header.Get("Authorization")
				if strings.HasPrefix(at, "dns.") && authorized != "Bearer granted" || strings.HasPrefix(at, "iam") && authorized != "Bearer own" || strings.HasPrefix(at, "metadata.") && (name != "machine" || r.Header.Get("Metadata-Flavor") != "Google") {
					http.Error(w, "no", http.StatusForbidden)
					return
				}
				setOf := func(name string) map[string]any {
					return map[string]any{"kind": "dns#resourceRecordSet", "name": name, "type": "TXT", "ttl": 77, "rrdatas": quoted(c.records[name]), "signatureRrdatas": []string{}}
				}
				answer := map[string]any{}
				switch at {
				case "oauth2.googleapis.com/token":
					form, _ := url.ParseQuery(string(body))
					header, claims := claimsOf(&key.PublicKey, form.Get("assertion"))
					answer["expires_in"] = 3599
					switch {
					case form.Get("refresh_token") == "r" && form.Get("client_secret") == "s":
						answer["access_token"] = "granted"
					case header["kid"] != "k1" || claims["iss"] != "weir@p.example" || claims["aud"] != "https://oauth2.googleapis.com/token":
						http.Error(w, "invalid_grant", http.StatusBadRequest)
						return
					case claims["scope"] == googleDNSScope:
						answer["access_token"] = "granted"
					default:
						answer["access_token"] = "own"
					}
				case "iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/dns@p.example:generateAccessToken":
					answer["accessToken"] = "granted"
				case "metadata.google.internal/computeMetadata/v1/project/project-id":
					fmt.Fprint(w, "p")
					return
				case "metadata.google.internal/computeMetadata/v1/instance/service-accounts/default/token":
					answer["access_token"], answer["expires_in"] = "granted", 3599
				case project:
					if r.URL.Query().Get("dnsName") == "example.test." {
						answer["managedZones"] = []map[string]string{{"name": "inside", "visibility": "private"}, {"name": "public", "visibility": "public"}}
					}
				case project + "/public/rrsets":
					if name := r.URL.Query().Get("name"); len(c.records[name]) > 0 {
						answer["rrsets"] = []any{setOf(name)}
					}
				case project + "/public/changes":
					var change struct {
						Additions []googleRecordSet
						Deletions []map[string]any
					}
					if err := json.Unmarshal(body, &change); err != nil {
						t.Error(err)
					}
					name, records := "", []string(nil)
					for _, d := range change.Deletions {
						name = d["name"].(string)
						if want, got := fmt.Sprint(setOf(name)), fmt.Sprint(d); want != got {
							http.Error(w, want+" is not "+got, http.StatusPreconditionFailed)
							return
						}
					}
					for _, a := range change.Additions {
						name, records = a.Name, unquoted(a.Records)
					}
					answer["id"], answer["status"] = c.change(name, records), "pending"
				default:
					id, found := strings.CutPrefix(at, project+"/public/changes/")
					if !found {
						http.NotFound(w, r)
						return
					}
					if answer["status"] = "done"; c.isPending(id) {
						answer["status"] = "pending"
					}
				}
				_ = json.NewEncoder(w).Encode(answer)
			}, "dns.googleapis.com", "oauth2.googleapis.com", "iamcredentials.googleapis.com")
			c.use(openGoogle, env, &dnsClient{net: network})
		})
	}
}

func TestAzure(t *testing.T) {
	key, text := rsaKeyPEM(t)
	template := &x509.Certificate{SerialNumber: key.N, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	certificate, federated := filepath.Join(dir, "certificate.pem"), filepath.Join(dir, "token")
	for file, text := range map[string]string{certificate: text + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), federated: "from Kubernetes\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, env := range map[string]environment{
		"secret":      env("AZURE_TENANT_ID", "t", "AZURE_CLIENT_ID", "c", "AZURE_CLIENT_SECRET", "s"),
		"certificate": env("AZURE_TENANT_ID", "t", "AZURE_CLIENT_ID", "c", "AZURE_CLIENT_CERTIFICATE_PATH", certificate, "AZURE_SUBSCRIPTION_ID", "sub"),
		"pod":         env("AZURE_TENANT_ID", "t", "AZURE_CLIENT_ID", "c", "AZURE_FEDERATED_TOKEN_FILE", federated, "AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com/"),
		"machine":     env("AZURE_SUBSCRIPTION_ID", "sub", "AZURE_RESOURCE_GROUP", "g", "AZURE_ZONE_NAME", "Example.test"),
		"service":     env("IDENTITY_ENDPOINT", "http://127.0.0.1:42356/msi/token", "IDENTITY_HEADER", "h", "AZURE_AUTH_METHOD", "msi"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCloud(t)
			c.machine = name == "machine"
			version := 1
			network := c.network(func(w http.ResponseWriter, r *http.Request, body []byte) {
				const token = `{"access_token": "granted", "expires_in": "3599", "token_type": "Bearer"}`
				form, _ := url.ParseQuery(string(body))
				query := r.URL.Query()
				ok, answer := r.Header.Get("Authorization") == "Bearer granted", any(json.RawMessage(token))
				switch r.Host + r.URL.Path {
				case "login.microsoftonline.com/t/oauth2/v2.0/token":
					header, claims := claimsOf(&key.PublicKey, form.Get("client_assertion"))
					sum := sha1.Sum(der)
					ok = form.Get("client_id") == "c" && form.Get("scope") == "https://management.azure.com/.default" && (form.Get("client_secret") == "s" || form.Get("client_assertion") == "from Kubernetes" ||
						header["x5t"] == base64.RawURLEncoding.EncodeToString(sum[:]) && claims["sub"] == "c" && claims["aud"] == "https://"+r.Host+r.URL.Path)
				case "169.254.169.254/metadata/identity/oauth2/token":
					ok = name == "machine" && r.Header.Get("Metadata") == "true" && query.Get("resource") == "https://management.azure.com"
				case "127.0.0.1:42356/msi/token":
					ok = r.Header.Get("X-Identity-Header") == "h" && query.Get("api-version") == "2019-08-01"
				case "management.azure.com/providers/Microsoft.ResourceGraph/resources":
					var sent struct{ Query string }
					if err := json.Unmarshal(body, &sent); err != nil || !strings.Contains(sent.Query, `.example.test", "example.test"`) {
						t.Errorf("%v: %s", err, body)
					}
					answer = map[string]any{"data": []map[string]string{
						{"id": "/subscriptions/sub/resourceGroups/other/providers/Microsoft.Network/dnsZones/test", "name": "test"},
						{"id": "/subscriptions/sub/resourceGroups/g/providers/Microsoft.Network/dnsZones/example.test", "name": "example.test"},
					}}
				default:
					host, found := strings.CutPrefix(strings.Replace(r.URL.Path, "Example", "example", 1), "/subscriptions/sub/resourceGroups/g/providers/Microsoft.Network/dnsZones/example.test/TXT/")
					at := host + ".example.test."
					tag := fmt.Sprint("v", version)
					switch {
					case !ok: // refused below
					case !found || r.Method != http.MethodPut && len(c.records[at]) == 0:
						http.NotFound(w, r)
						return
					case r.Method == http.MethodGet:
						records := []azureRecord{}
						for _, r := range c.records[at] {
							records = append(records, azureRecord{[]string{r}})
						}
						answer = map[string]any{"etag": tag, "properties": map[string]any{"TTL": 60, "TXTRecords": records}}
					case len(c.records[at]) > 0 && r.Header.Get("If-Match") != tag || len(c.records[at]) == 0 && r.Header.Get("If-None-Match") != "*":
						http.Error(w, "changed", http.StatusPreconditionFailed)
						return
					default:
						var sent struct {
							Properties struct {
								TTL        int
								TXTRecords []azureRecord
							}
						}
						if r.Method == http.MethodPut && (json.Unmarshal(body, &sent) != nil || sent.Properties.TTL != 60) {
							t.Errorf("%s", body)
						}
						var records []string
						for _, r := range sent.Properties.TXTRecords {
							records = append(records, r.Value...)
						}
						c.change(at, records)
						version++
					}
				}
				if !ok {
					http.Error(w, "no", http.StatusForbidden)
					return
				}
				_ = json.NewEncoder(w).Encode(answer)
			}, "management.azure.com", "login.microsoftonline.com")
			c.use(openAzure, env, &dnsClient{net: network})
		})
	}
}
