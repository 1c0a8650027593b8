//go:build !slim

package dns

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"cloud.google.com/go/compute/metadata"
	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/providers/dns/gcloud"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	api "google.golang.org/api/dns/v1"
	"google.golang.org/api/impersonate"
	"google.golang.org/api/option"
)

// openGoogle gives lego's provider a client with a timeout, and takes the default project from the credentials.
func openGoogle(ctx context.Context) (challenge.Provider, error) {
	var env environment
	c := gcloud.NewDefaultConfig()
	c.Project = env.get("GCE_PROJECT")
	text := env.get("GCE_SERVICE_ACCOUNT")
	if text == "" {
		text = env.file("GOOGLE_APPLICATION_CREDENTIALS")
	}
	if env.err != nil {
		return nil, env.err
	}
	// The credentials keep this context, and must still work for the cleanup after a cancellation.
	login := context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, newHTTPClient())
	credentials, err := googleCredentials(login, c, []byte(text))
	if err != nil {
		return nil, err
	}
	var file googleFile
	_ = json.Unmarshal(credentials.JSON, &file) // a machine's credentials have no file
	if c.Project = cmp.Or(c.Project, file.Project, file.QuotaProject); c.Project == "" {
		if c.Project, err = metadata.ProjectIDWithContext(ctx); err != nil {
			return nil, fmt.Errorf("the project is unknown: set GCE_PROJECT (instance metadata: %w)", err)
		}
	}
	c.HTTPClient = oauth2.NewClient(login, credentials.TokenSource)
	if c.ImpersonateServiceAccount != "" && c.AccessToken == "" {
		tokens, err := impersonate.CredentialsTokenSource(login, impersonate.CredentialsConfig{
			TargetPrincipal: c.ImpersonateServiceAccount, Scopes: []string{api.NdevClouddnsReadwriteScope},
		}, option.WithHTTPClient(c.HTTPClient))
		if err != nil {
			return nil, err
		}
		c.HTTPClient = oauth2.NewClient(login, tokens)
	}
	return gcloud.NewDNSProviderConfig(c)
}

// googleFile holds some fields of a credentials file.
type googleFile struct {
	Type         google.CredentialsType `json:"type"`
	Project      string                 `json:"project_id"`
	QuotaProject string                 `json:"quota_project_id"`
}

// googleCredentials returns the access token, the credentials in text, or else the application default credentials.
func googleCredentials(ctx context.Context, c *gcloud.Config, text []byte) (*google.Credentials, error) {
	scope := api.NdevClouddnsReadwriteScope
	if c.ImpersonateServiceAccount != "" {
		scope = api.CloudPlatformScope
	}
	switch {
	case c.AccessToken != "":
		token := &oauth2.Token{AccessToken: c.AccessToken}
		return &google.Credentials{TokenSource: oauth2.StaticTokenSource(token), JSON: text}, nil
	case len(text) == 0:
		return google.FindDefaultCredentials(ctx, scope)
	}
	var file googleFile
	if err := json.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("parse GCE_SERVICE_ACCOUNT or GOOGLE_APPLICATION_CREDENTIALS: %w", err)
	}
	return google.CredentialsFromJSONWithType(ctx, text, file.Type, scope)
}
