package dns

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/file/textfile"
)

// azureCloud is a part of Azure with accounts of its own.
type azureCloud struct{ login, api string }

var azureClouds = map[string]azureCloud{
	"public":       {"https://login.microsoftonline.com", "https://management.azure.com"},
	"usgovernment": {"https://login.microsoftonline.us", "https://management.usgovcloudapi.net"},
	"china":        {"https://login.chinacloudapi.cn", "https://management.chinacloudapi.cn"},
}

// azureToken chooses how to log in: as AZURE_AUTH_METHOD says, else by the variables that are set, else as this machine.
func azureToken(env environment, net Network, cloud azureCloud) (*bearer, error) {
	values, err := env.getAll("AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET", "AZURE_FEDERATED_TOKEN", "AZURE_OIDC_TOKEN")
	if err != nil {
		return nil, err
	}
	tenant, client, secret, federated, oidc := values[0], values[1], values[2], values[3], values[4]
	if file := env("AZURE_OIDC_TOKEN_FILE_PATH"); oidc == "" && file != "" {
		text, err := textfile.Read(file, textfile.MaxSize)
		if err != nil {
			return nil, fmt.Errorf("AZURE_OIDC_TOKEN_FILE_PATH: %w", err)
		}
		oidc = strings.TrimSpace(string(text))
	}
	login := fmt.Sprintf("%s/%s/oauth2/v2.0/token", strings.TrimSuffix(cmp.Or(env("AZURE_AUTHORITY_HOST"), cloud.login), "/"), url.PathEscape(tenant))
	certificate, method := env("AZURE_CLIENT_CERTIFICATE_PATH"), env("AZURE_AUTH_METHOD")
	if method == "" {
		switch {
		case secret != "" || certificate != "":
			method = "env"
		case federated != "":
			method = "wli"
		default:
			method = "msi"
		}
	}
	proof := make(url.Values)
	switch method {
	case "env":
		if secret == "" && certificate == "" {
			return nil, errors.New("AZURE_CLIENT_SECRET or AZURE_CLIENT_CERTIFICATE_PATH is missing")
		}
		if proof.Set("client_secret", secret); secret == "" {
			assertion, err := azureAssertion(certificate, client, login)
			if err != nil {
				return nil, fmt.Errorf("AZURE_CLIENT_CERTIFICATE_PATH: %w", err)
			}
			proof = assertionForm(assertion)
		}
	case "wli":
		proof = assertionForm(federated)
	case "oidc":
		proof = assertionForm(oidc)
	case "msi":
		return &bearer{get: func(ctx context.Context) (accessToken, error) { return azureMachineToken(ctx, env, net, cloud, client) }}, nil
	default:
		return nil, fmt.Errorf("AZURE_AUTH_METHOD: there is no %q, only env, wli, oidc and msi", method)
	}
	if tenant == "" || client == "" {
		return nil, errors.New("AZURE_TENANT_ID and AZURE_CLIENT_ID are missing")
	}
	proof.Set("grant_type", "client_credentials")
	proof.Set("client_id", client)
	proof.Set("scope", cloud.api+"/.default")
	return &bearer{get: func(ctx context.Context) (accessToken, error) { return net.getToken(ctx, login, proof) }}, nil
}

func assertionForm(assertion string) url.Values {
	return url.Values{"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"}, "client_assertion": {assertion}}
}

// assertionLifetime must cover a whole attempt to get a certificate, because the assertion is signed only once.
const assertionLifetime = 10 * time.Minute

// azureAssertion proves that this machine has the key of a certificate that the application is registered with.
func azureAssertion(file, client, login string) (string, error) {
	text, err := textfile.Read(file, textfile.MaxSize)
	if err != nil {
		return "", err
	}
	key, err := parseRSAKey(text)
	if err != nil {
		return "", err
	}
	block, rest := pem.Decode(text)
	for block != nil && block.Type != "CERTIFICATE" {
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		return "", errors.New("there is no certificate in PEM format")
	}
	sum, now := sha1.Sum(block.Bytes), time.Now()
	return signedClaims(key, map[string]any{"x5t": base64.RawURLEncoding.EncodeToString(sum[:])}, map[string]any{
		"aud": login, "iss": client, "sub": client, "jti": rand.Text(), "nbf": now.Unix(), "exp": now.Add(assertionLifetime).Unix(),
	})
}

// azureMachineToken logs in as the machine or container that weir runs on.
func azureMachineToken(ctx context.Context, env environment, net Network, cloud azureCloud, client string) (t accessToken, err error) {
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	query := url.Values{"resource": {cloud.api}, "api-version": {"2018-02-01"}}
	if client != "" {
		query.Set("client_id", client)
	}
	address, header := "http://169.254.169.254/metadata/identity/oauth2/token", http.Header{"Metadata": {"true"}}
	if own, secret := env("IDENTITY_ENDPOINT"), env("IDENTITY_HEADER"); own != "" && secret != "" { // App Service, Container Apps
		address, header = own, http.Header{"X-Identity-Header": {secret}}
		query.Set("api-version", "2019-08-01")
	}
	err = net.direct().requestJSON(ctx, http.MethodGet, address+"?"+query.Encode(), header, nil, &t)
	if err != nil {
		err = fmt.Errorf("AZURE_CLIENT_ID, AZURE_TENANT_ID and AZURE_CLIENT_SECRET are missing, and this machine has no identity: %w", err)
	}
	return t, err
}
