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

const metadataTimeout = 5 * time.Second // of a cloud's service for its own machines

// aws is an account at AWS.
type aws struct {
	env  environment
	net  Network
	keys awsKeys // empty = not known yet
}

// region returns where requests go. Route 53 has one place for all regions of a partition.
func (a *aws) region() string {
	return cmp.Or(a.env("AWS_REGION"), a.env("AWS_DEFAULT_REGION"), "us-east-1")
}

func (a *aws) requestWith(ctx context.Context, k awsKeys, method, service, region, address string, body []byte, into any) error {
	u, err := url.Parse(address)
	if err != nil {
		return err
	}
	header := make(http.Header)
	if k != (awsKeys{}) {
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
	return xml.Unmarshal(text, into)
}

// findKeys looks for credentials where AWS's own programs do, and takes over a role if one is set.
func (a *aws) findKeys(ctx context.Context) (awsKeys, error) {
	keys, err := a.ownKeys(ctx)
	role := a.env("AWS_ASSUME_ROLE_ARN")
	if err != nil || role == "" {
		return keys, err
	}
	form := url.Values{"Action": {"AssumeRole"}, "RoleArn": {role}}
	if id := a.env("AWS_EXTERNAL_ID"); id != "" {
		form.Set("ExternalId", id)
	}
	return a.assume(ctx, keys, form)
}

func (a *aws) ownKeys(ctx context.Context) (awsKeys, error) {
	values, err := a.env.getAll("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
	if err != nil {
		return awsKeys{}, err
	}
	if keys := (awsKeys{values[0], values[1], values[2]}); keys.ID != "" && keys.Secret != "" {
		return keys, nil
	}
	if role := a.env("AWS_ROLE_ARN"); role != "" { // of a pod in Kubernetes
		token, err := a.env.need("AWS_WEB_IDENTITY_TOKEN") // a file
		if err != nil {
			return awsKeys{}, err
		}
		return a.assume(ctx, awsKeys{}, url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {role}, "WebIdentityToken": token})
	}
	if keys := a.keysInFile(); keys.ID != "" {
		return keys, nil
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
			return awsKeys{}, err
		}
		return a.metadata(ctx, address, http.Header{"Authorization": {token}})
	}
	if strings.EqualFold(a.env("AWS_EC2_METADATA_DISABLED"), "true") {
		return awsKeys{}, errors.New("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are missing")
	}
	keys, err := a.machineKeys(ctx)
	if err != nil {
		return keys, fmt.Errorf("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are missing, and this machine has no role: %w", err)
	}
	return keys, nil
}

// assume gets the credentials of a role. The request is signed unless it has a token instead.
func (a *aws) assume(ctx context.Context, own awsKeys, form url.Values) (awsKeys, error) {
	form.Set("Version", "2011-06-15")
	form.Set("RoleSessionName", "weir")
	regional := "https://sts." + a.region() + ".amazonaws.com" + partitionOf(a.region()).suffix
	endpoint := cmp.Or(a.env("AWS_ENDPOINT_URL_STS"), regional)
	var answer struct {
		Role     awsKeys `xml:"AssumeRoleResult>Credentials"`
		Identity awsKeys `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	err := a.requestWith(ctx, own, http.MethodPost, "sts", a.region(), endpoint+"/", []byte(form.Encode()), &answer)
	if err == nil && answer.Role.ID == "" && answer.Identity.ID == "" {
		err = errors.New("the answer has no credentials")
	}
	if err != nil {
		return awsKeys{}, fmt.Errorf("take over the role %s: %w", form.Get("RoleArn"), err)
	}
	if answer.Role.ID != "" {
		return answer.Role, nil
	}
	return answer.Identity, nil
}

// keysInFile returns the keys of a profile in the shared credentials file, if there are any.
func (a *aws) keysInFile() (k awsKeys) {
	file := cmp.Or(a.env("AWS_SHARED_CREDENTIALS_FILE"), filepath.Join(a.env("HOME"), ".aws", "credentials"))
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return k // most have none
	}
	within, profile := "", cmp.Or(a.env("AWS_PROFILE"), "default")
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "["); ok {
			within = strings.TrimSpace(strings.TrimSuffix(name, "]"))
			continue
		}
		key, value, _ := strings.Cut(line, "=")
		if within != profile {
			continue
		}
		switch value = strings.TrimSpace(value); strings.ToLower(strings.TrimSpace(key)) {
		case "aws_access_key_id":
			k.ID = value
		case "aws_secret_access_key":
			k.Secret = value
		case "aws_session_token":
			k.Token = value
		}
	}
	return k
}

// machineKeys returns the credentials that EC2 gives to this machine.
func (a *aws) machineKeys(ctx context.Context) (awsKeys, error) {
	base := cmp.Or(strings.TrimSuffix(a.env("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"), "http://169.254.169.254")
	session, err := a.net.direct().request(ctx, http.MethodPut, base+"/latest/api/token", http.Header{"X-Aws-Ec2-Metadata-Token-Ttl-Seconds": {"60"}}, nil)
	if err != nil {
		return awsKeys{}, err
	}
	header := http.Header{"X-Aws-Ec2-Metadata-Token": {string(session)}}
	base += "/latest/meta-data/iam/security-credentials/"
	role, err := a.net.direct().request(ctx, http.MethodGet, base, header.Clone(), nil)
	if err != nil {
		return awsKeys{}, err
	}
	name, _, _ := strings.Cut(string(role), "\n")
	return a.metadata(ctx, base+url.PathEscape(name), header)
}

func (a *aws) metadata(ctx context.Context, address string, header http.Header) (keys awsKeys, err error) {
	text, err := a.net.direct().request(ctx, http.MethodGet, address, header, nil)
	if err != nil {
		return keys, err
	}
	if err = json.Unmarshal(text, &keys); err == nil && (keys.ID == "" || keys.Secret == "") {
		err = fmt.Errorf("%s has no credentials", address)
	}
	return keys, err
}

// awsPartition is a part of AWS with accounts of its own.
type awsPartition struct {
	suffix  string // of amazonaws.com
	route53 string // host name without the suffix
	region  string // of Route 53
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

// awsKeys are credentials of AWS, as its metadata services write them.
type awsKeys struct {
	ID     string `json:"AccessKeyId" xml:"AccessKeyId"`
	Secret string `json:"SecretAccessKey" xml:"SecretAccessKey"`
	Token  string `json:"Token" xml:"SessionToken"` // of keys that expire; empty = they last
}

// sign returns the headers of a request that authenticate it (Signature Version 4). The path must need no escapes, and the query must be
// sorted.
func (k awsKeys) sign(method string, u *url.URL, body []byte, service, region string, now time.Time) http.Header {
	date := now.UTC().Format("20060102T150405Z")
	header := http.Header{"X-Amz-Date": {date}}
	signed, names := "host:"+u.Host+"\nx-amz-date:"+date+"\n", "host;x-amz-date"
	if k.Token != "" {
		header.Set("X-Amz-Security-Token", k.Token)
		signed, names = signed+"x-amz-security-token:"+k.Token+"\n", names+";x-amz-security-token"
	}
	request := strings.Join([]string{method, u.EscapedPath(), u.RawQuery, signed, names, hash(body)}, "\n")
	scope := strings.Join([]string{date[:8], region, service, "aws4_request"}, "/")
	key := []byte("AWS4" + k.Secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = mac(key, part)
	}
	signature := mac(key, strings.Join([]string{"AWS4-HMAC-SHA256", date, scope, hash([]byte(request))}, "\n"))
	header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", k.ID, scope, names, signature))
	return header
}

func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
