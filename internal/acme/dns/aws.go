package dns

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/file/textfile"
)

// aws finds credentials and sends signed requests to AWS.
type aws struct {
	env   environment
	net   Network
	creds awsCredentials // zero until the first request
}

// region returns the configured region. Route 53 has one endpoint for all regions of a partition.
func (a *aws) region() string {
	return cmp.Or(a.env("AWS_REGION"), a.env("AWS_DEFAULT_REGION"), "us-east-1")
}

func (a *aws) request(ctx context.Context, k awsCredentials, method, service, region, address string, body []byte,
	out any) error {
	u, err := url.Parse(address)
	if err != nil {
		return err
	}
	header := make(http.Header)
	if k != (awsCredentials{}) {
		header = k.sign(method, u, body, service, region, time.Now())
	}
	if len(body) > 0 {
		header.Set("Content-Type", "application/xml")
		if service == "sts" {
			header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
	}
	text, err := a.net.request(ctx, method, address, header, body)
	if err != nil {
		return err
	}
	return xml.Unmarshal(text, out)
}

// findCredentials looks for credentials where the AWS SDKs do, and assumes a role if one is configured.
func (a *aws) findCredentials(ctx context.Context) (awsCredentials, error) {
	creds, err := a.sourceCredentials(ctx)
	role := a.env("AWS_ASSUME_ROLE_ARN")
	if err != nil || role == "" {
		return creds, err
	}
	form := url.Values{"Action": {"AssumeRole"}, "RoleArn": {role}}
	if id := a.env("AWS_EXTERNAL_ID"); id != "" {
		form.Set("ExternalId", id)
	}
	return a.assumeRole(ctx, creds, form)
}

func (a *aws) sourceCredentials(ctx context.Context) (awsCredentials, error) {
	values, err := a.env.getAll("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
	if err != nil {
		return awsCredentials{}, err
	}
	if creds := (awsCredentials{values[0], values[1], values[2]}); creds.ID != "" && creds.Secret != "" {
		return creds, nil
	}
	if role := a.env("AWS_ROLE_ARN"); role != "" { // a Kubernetes pod
		token, err := a.env.require("AWS_WEB_IDENTITY_TOKEN") // usually set with _FILE
		if err != nil {
			return awsCredentials{}, err
		}
		form := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {role}, "WebIdentityToken": token}
		return a.assumeRole(ctx, awsCredentials{}, form)
	}
	if creds := a.profileCredentials(); creds.ID != "" {
		return creds, nil
	}
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	address := a.env("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if path := a.env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		address = "http://169.254.170.2" + path
	}
	if address != "" { // a container in ECS or EKS
		token, err := a.env.get("AWS_CONTAINER_AUTHORIZATION_TOKEN")
		if err != nil {
			return awsCredentials{}, err
		}
		return a.fetchCredentials(ctx, address, http.Header{"Authorization": {token}})
	}
	if strings.EqualFold(a.env("AWS_EC2_METADATA_DISABLED"), "true") {
		return awsCredentials{}, errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are missing")
	}
	creds, err := a.instanceCredentials(ctx)
	if err != nil {
		return creds, fmt.Errorf("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are missing, "+
			"and this machine has no role: %w", err)
	}
	return creds, nil
}

// assumeRole returns a role's credentials. Requests with a web identity token have no source, and are not signed.
func (a *aws) assumeRole(ctx context.Context, source awsCredentials, form url.Values) (awsCredentials, error) {
	form.Set("Version", "2011-06-15")
	form.Set("RoleSessionName", "weir")
	regional := "https://sts." + a.region() + ".amazonaws.com" + partitionOf(a.region()).suffix
	endpoint := cmp.Or(a.env("AWS_ENDPOINT_URL_STS"), regional)
	var resp struct {
		Role     awsCredentials `xml:"AssumeRoleResult>Credentials"`
		Identity awsCredentials `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	err := a.request(ctx, source, http.MethodPost, "sts", a.region(), endpoint+"/", []byte(form.Encode()), &resp)
	creds := cmp.Or(resp.Role, resp.Identity)
	if err == nil && creds.ID == "" {
		err = errors.New("the response has no credentials")
	}
	if err != nil {
		return awsCredentials{}, fmt.Errorf("take over the role %s: %w", form.Get("RoleArn"), err)
	}
	return creds, nil
}

// profileCredentials returns the credentials in the shared credentials file, if any.
func (a *aws) profileCredentials() awsCredentials {
	file := cmp.Or(a.env("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(a.env("HOME"), ".aws", "credentials"))
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return awsCredentials{} // the file is optional
	}
	section, profile, values := "", cmp.Or(a.env("AWS_PROFILE"), "default"), make(map[string]string)
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "["); ok {
			section = strings.TrimSpace(strings.TrimSuffix(name, "]"))
		} else if key, value, _ := strings.Cut(line, "="); section == profile {
			values[strings.ToLower(strings.TrimSpace(key))] = strings.TrimSpace(value)
		}
	}
	return awsCredentials{values["aws_access_key_id"], values["aws_secret_access_key"], values["aws_session_token"]}
}

// instanceCredentials returns the credentials of the EC2 instance's role.
func (a *aws) instanceCredentials(ctx context.Context) (awsCredentials, error) {
	base := cmp.Or(strings.TrimSuffix(a.env("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"), "http://169.254.169.254")
	header := http.Header{"X-Aws-Ec2-Metadata-Token-Ttl-Seconds": {"60"}}
	session, err := a.net.withoutProxy().request(ctx, http.MethodPut, base+"/latest/api/token", header, nil)
	if err != nil {
		return awsCredentials{}, err
	}
	header = http.Header{"X-Aws-Ec2-Metadata-Token": {string(session)}}
	base += "/latest/meta-data/iam/security-credentials/"
	role, err := a.net.withoutProxy().request(ctx, http.MethodGet, base, header.Clone(), nil)
	if err != nil {
		return awsCredentials{}, err
	}
	name, _, _ := strings.Cut(string(role), "\n")
	return a.fetchCredentials(ctx, base+url.PathEscape(name), header)
}

func (a *aws) fetchCredentials(ctx context.Context, address string, h http.Header) (creds awsCredentials, err error) {
	text, err := a.net.withoutProxy().request(ctx, http.MethodGet, address, h, nil)
	if err != nil {
		return creds, err
	}
	if err = json.Unmarshal(text, &creds); err == nil && (creds.ID == "" || creds.Secret == "") {
		err = fmt.Errorf("%s has no credentials", address)
	}
	return creds, err
}

// awsPartition is a group of AWS regions with separate accounts.
type awsPartition struct {
	suffix  string // appended to amazonaws.com
	route53 string // host name of Route 53, without the suffix
	region  string // signing region of Route 53
}

func partitionOf(region string) awsPartition {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return awsPartition{".cn", "route53.amazonaws.com", "cn-northwest-1"}
	case strings.HasPrefix(region, "us-gov-"):
		return awsPartition{"", "route53.us-gov.amazonaws.com", "us-gov-west-1"}
	}
	return awsPartition{"", "route53.amazonaws.com", "us-east-1"}
}

// awsCredentials are AWS credentials, with the field names of the metadata services and of STS.
type awsCredentials struct {
	ID     string `json:"AccessKeyId" xml:"AccessKeyId"`
	Secret string `json:"SecretAccessKey" xml:"SecretAccessKey"`
	Token  string `json:"Token" xml:"SessionToken"` // set only for temporary credentials
}

// sign returns the headers for Signature Version 4. The path must need no escaping, and the query must be sorted.
func (k awsCredentials) sign(method string, u *url.URL, body []byte, service, region string, t time.Time) http.Header {
	date := t.UTC().Format("20060102T150405Z")
	header := http.Header{"X-Amz-Date": {date}}
	signed, names := "host:"+u.Host+"\nx-amz-date:"+date+"\n", "host;x-amz-date"
	if k.Token != "" {
		header.Set("X-Amz-Security-Token", k.Token)
		signed, names = signed+"x-amz-security-token:"+k.Token+"\n", names+";x-amz-security-token"
	}
	request := strings.Join([]string{method, u.EscapedPath(), u.RawQuery, signed, names, sha256Hex(body)}, "\n")
	scope := strings.Join([]string{date[:8], region, service, "aws4_request"}, "/")
	key := []byte("AWS4" + k.Secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = hmacSHA256(key, part)
	}
	signature := hmacSHA256(key, "AWS4-HMAC-SHA256\n"+date+"\n"+scope+"\n"+sha256Hex([]byte(request)))
	header.Set("Authorization",
		fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", k.ID, scope, names, signature))
	return header
}

func sha256Hex(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func hmacSHA256(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
