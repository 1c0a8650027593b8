package dns

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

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
