package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/file/textfile"
)

// defaultAdmin is the default of admin.address.
const defaultAdmin = "127.0.0.1:9901"

// adminVariable is the environment variable that sets admin.address, for weir itself and for its commands.
const adminVariable = "WEIR_ADMIN_ADDRESS"

// callTimeout bounds a command's requests to the admin API. Reloads may take long to read files.
const callTimeout = 30 * time.Second

var outputFormats = []string{"table", "json"}

// tokenVariable is the environment variable with the token for the admin endpoint.
const tokenVariable = "WEIR_TOKEN"

// adminClient has the flags that commands share that use the admin API.
type adminClient struct {
	address   string
	tokenFile string
	caFile    string
	certFile  string
	keyFile   string
	output    string
	timeout   time.Duration // of all requests; 0 = callTimeout
}

// addTo adds the flags to cmd; --output only for commands that print tables.
func (a *adminClient) addTo(cmd *cobra.Command, output bool) {
	flags := cmd.Flags()
	address := cmp.Or(os.Getenv(adminVariable), defaultAdmin)
	flags.StringVar(&a.address, "admin", address, "admin `address` of the running weir: ip:port, unix:/path or a URL ["+adminVariable+"]")
	flags.StringVar(&a.tokenFile, "token-file", "", "`file` with the token to log in with [the token itself: "+tokenVariable+"]")
	flags.StringVar(&a.caFile, "ca-file", "", "PEM `file` with the CA certificates that verify the admin endpoint; implies TLS")
	flags.StringVar(&a.certFile, "cert-file", "", "PEM `file` with the client certificate to log in with; implies TLS")
	flags.StringVar(&a.keyFile, "key-file", "", "PEM `file` with its key")
	a.output = "table"
	if !output {
		return
	}
	flags.StringVarP(&a.output, "output", "o", "table", "output `format`: "+strings.Join(outputFormats, " or "))
	// It fails only for unknown flags.
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(outputFormats, cobra.ShellCompDirectiveNoFileComp))
}

// call runs f with a client for the address and a context that ends after callTimeout.
func (a *adminClient) call(cmd *cobra.Command, f func(context.Context, *admin.Client) error) error {
	if !slices.Contains(outputFormats, a.output) {
		return usage(cmd, fmt.Errorf("output format %q is not one of %s", a.output, strings.Join(outputFormats, ", ")))
	}
	client, err := a.client()
	if err != nil {
		return usage(cmd, err)
	}
	parent := cmd.Context()
	if parent == nil {
		parent = context.Background()
	}
	ctx, cancel := context.WithTimeout(parent, cmp.Or(a.timeout, callTimeout))
	defer cancel()
	err = f(ctx, client)
	var api *admin.APIError
	if errors.As(err, &api) && api.Status == http.StatusUnauthorized {
		return fmt.Errorf("%w (use --token-file, %s or --cert-file)", err, tokenVariable)
	}
	return err
}

func (a *adminClient) client() (*admin.Client, error) {
	options, err := a.login()
	if err != nil {
		return nil, err
	}
	return admin.NewClientWith(a.address, options)
}

// login returns what the flags and the environment say about logging in.
func (a *adminClient) login() (admin.ClientOptions, error) {
	o := admin.ClientOptions{Token: strings.TrimSpace(os.Getenv(tokenVariable))}
	if a.tokenFile != "" {
		text, err := textfile.Read(a.tokenFile, textfile.MaxSize)
		if err != nil {
			return o, err
		}
		if o.Token = strings.TrimSpace(string(text)); o.Token == "" {
			return o, fmt.Errorf("%s holds no token", a.tokenFile)
		}
	}
	if a.caFile == "" && a.certFile == "" && a.keyFile == "" {
		return o, nil
	}
	o.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	if a.caFile != "" {
		text, err := textfile.Read(a.caFile, textfile.MaxSize)
		if err != nil {
			return o, err
		}
		o.TLS.RootCAs = x509.NewCertPool()
		if !o.TLS.RootCAs.AppendCertsFromPEM(text) {
			return o, fmt.Errorf("%s holds no certificate: it must be PEM", a.caFile)
		}
	}
	if (a.certFile == "") != (a.keyFile == "") {
		return o, errors.New("--cert-file and --key-file need each other")
	}
	if a.certFile != "" {
		pair, err := loadKeyPair(a.certFile, a.keyFile)
		if err != nil {
			return o, err
		}
		o.TLS.Certificates = []tls.Certificate{pair}
	}
	return o, nil
}

// loadKeyPair is tls.LoadX509KeyPair for any encoding that textfile reads.
func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := textfile.Read(certFile, textfile.MaxSize)
	key, keyErr := textfile.Read(keyFile, textfile.MaxSize)
	if err := cmp.Or(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// newView makes cmd print what fetch returns.
func newView[T any](cmd *cobra.Command, fetch func(context.Context, *admin.Client) (T, error)) *cobra.Command {
	var api adminClient
	cmd.Args = noArgs
	api.addTo(cmd, true)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			v, err := fetch(ctx, c)
			if err != nil {
				return err
			}
			return admin.Render(cmd.OutOrStdout(), api.output, v, time.Now())
		})
	}
	return cmd
}

// newServiceView is newView with flags that filter by service and protocol.
func newServiceView[T any](cmd *cobra.Command, fetch func(_ context.Context, c *admin.Client, service, protocol string) (T, error)) *cobra.Command {
	var service, protocol string
	cmd = newView(cmd, func(ctx context.Context, c *admin.Client) (T, error) { return fetch(ctx, c, service, protocol) })
	cmd.Flags().StringVar(&service, "service", "", "only this service")
	cmd.Flags().StringVar(&protocol, "protocol", "", "only this protocol: tcp, udp or http")
	addServiceCompletion(cmd)
	return cmd
}
