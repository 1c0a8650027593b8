//go:build !slim

package dns

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/go-acme/lego/v5/challenge"
	legoenv "github.com/go-acme/lego/v5/platform/env"
	"github.com/go-acme/lego/v5/providers/dns/azuredns"
)

func openAzure(context.Context) (challenge.Provider, error) {
	c, err := azureConfig()
	switch {
	case err != nil:
		return nil, err
	case c.AuthMethod == "pipeline", c.AuthMethod == "oidc" && c.OIDCToken == "": // lego reads the variables of CI systems
		return azuredns.NewDNSProvider()
	}
	return azuredns.NewDNSProviderConfig(c)
}

func azureConfig() (*azuredns.Config, error) {
	var env environment
	c := azuredns.NewDefaultConfig()
	switch name := env.get("AZURE_ENVIRONMENT"); name {
	case "", "public":
	case "usgovernment":
		c.Environment = cloud.AzureGovernment
	case "china":
		c.Environment = cloud.AzureChina
	default:
		return nil, fmt.Errorf("AZURE_ENVIRONMENT: unknown cloud %q: use public, usgovernment or china", name)
	}
	if host := os.Getenv("AZURE_AUTHORITY_HOST"); host != "" {
		c.Environment.ActiveDirectoryAuthorityHost = host
	}
	c.SubscriptionID, c.ResourceGroup = env.get("AZURE_SUBSCRIPTION_ID"), env.get("AZURE_RESOURCE_GROUP")
	c.ZoneName = strings.TrimSuffix(env.get("AZURE_ZONE_NAME"), ".")
	c.PrivateZone, _ = strconv.ParseBool(env.get("AZURE_PRIVATE_ZONE"))
	c.ServiceDiscoveryFilter = env.get("AZURE_SERVICEDISCOVERY_FILTER")
	c.TenantID, c.ClientID = env.get("AZURE_TENANT_ID"), env.get("AZURE_CLIENT_ID")
	c.ClientSecret = env.get("AZURE_CLIENT_SECRET")
	c.OIDCToken = cmp.Or(env.get("AZURE_OIDC_TOKEN"), env.file("AZURE_OIDC_TOKEN_FILE_PATH"))
	c.AuthMethod = strings.ToLower(env.get("AZURE_AUTH_METHOD"))
	c.AuthMSITimeout = legoenv.GetOrDefaultSecond("AZURE_AUTH_MSI_TIMEOUT", 5*time.Second)

	// Azure's SDK reads neither NAME_FILE nor a federated token that is not in a file.
	switch federated := env.get("AZURE_FEDERATED_TOKEN"); {
	case c.AuthMethod == "" && (c.ClientSecret != "" || os.Getenv("AZURE_CLIENT_CERTIFICATE_PATH") != ""):
		c.AuthMethod = "env"
	case (c.AuthMethod == "" || c.AuthMethod == "wli") && federated != "":
		c.AuthMethod, c.OIDCToken = "oidc", federated
	case c.AuthMethod == "msi" && c.ClientID != "": // only the default chain selects a user-assigned identity
		c.AuthMethod = ""
	}
	return c, env.err
}
