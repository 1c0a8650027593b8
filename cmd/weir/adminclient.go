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

const (
	defaultAdmin  = "127.0.0.1:9901"     // default of admin.address
	adminVariable = "WEIR_ADMIN_ADDRESS" // sets admin.address for both the server and the commands
	tokenVariable = "WEIR_TOKEN"

	// callTimeout limits a command's requests to the admin API. A reload may need a long time to read its files.
	callTimeout = 30 * time.Second
)

// addAdminFlags adds the flags of a command that uses the admin API, including --output.
func addAdminFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.String("admin", cmp.Or(os.Getenv(adminVariable), defaultAdmin),
		"`address` of the admin endpoint: ip:port, unix:/path or a URL ["+adminVariable+"]")
	flags.String("token-file", "", "`file` with the access token [the token itself: "+tokenVariable+"]")
	flags.String("ca-file", "", "PEM `file` with the CA certificates that verify the admin endpoint; implies TLS")
	flags.String("cert-file", "", "PEM `file` with a client certificate (mTLS); implies TLS")
	flags.String("key-file", "", "PEM `file` with the private key of the client certificate")
	addOutputFlag(cmd)
}

// call runs f with a client for the admin endpoint, and a context that ends after callTimeout.
func call(cmd *cobra.Command, f func(context.Context, *admin.Client) error) error {
	return callWithin(cmd, callTimeout, f)
}

// callWithin is like call, with another timeout.
func callWithin(cmd *cobra.Command, timeout time.Duration, f func(context.Context, *admin.Client) error) error {
	options, err := credentials{
		flagValue(cmd, "token-file"), flagValue(cmd, "ca-file"), flagValue(cmd, "cert-file"),
		flagValue(cmd, "key-file"),
	}.load()
	if err != nil {
		return usage(cmd, err)
	}
	client, err := admin.NewClientWith(flagValue(cmd, "admin"), options)
	if err != nil {
		return usage(cmd, err)
	}
	client = client.OnNode(flagValue(cmd, "node"))
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	filter := filterOf(cmd)
	if err = filter.resolve(ctx, client, isInspection(cmd)); err == nil {
		if filter.server != "" {
			_ = cmd.Flags().Set("server", filter.server) // fails only for an unknown flag
		}
		err = f(ctx, client)
	}
	var unknown *unknownNameError
	switch {
	case hasStatus(err, http.StatusUnauthorized):
		return fmt.Errorf("%w (use --token-file, %s or --cert-file)", err, tokenVariable)
	case hasStatus(err, http.StatusNotFound) && errors.As(checkNames(ctx, client, cmd), &unknown):
		return fmt.Errorf("%w (%s)", err, unknown.hint)
	}
	return err
}

// fetch calls a method of the client that has no parameters, such as (*admin.Client).Status.
func fetch[T any](cmd *cobra.Command, method func(*admin.Client, context.Context) (T, error)) (v T, err error) {
	err = call(cmd, func(ctx context.Context, c *admin.Client) error {
		v, err = method(c, ctx)
		return err
	})
	return v, err
}

// hasStatus reports whether err is a response of the admin API with one of the status codes.
func hasStatus(err error, codes ...int) bool {
	var api *admin.APIError
	return errors.As(err, &api) && slices.Contains(codes, api.Status)
}

// optional returns nil instead of an error that means that the running weir lacks this part of the admin API.
func optional(err error) error {
	if hasStatus(err, http.StatusNotFound, http.StatusNotImplemented) {
		return nil
	}
	return err
}

// credentials are the files with which a command authenticates itself and the admin endpoint. Each may be empty.
type credentials struct{ tokenFile, caFile, certFile, keyFile string }

// load reads the files. Without a token file, the token comes from the environment.
func (c credentials) load() (admin.ClientOptions, error) {
	o := admin.ClientOptions{Token: strings.TrimSpace(os.Getenv(tokenVariable))}
	if c.tokenFile != "" {
		text, err := textfile.Read(c.tokenFile, textfile.MaxSize)
		if err != nil {
			return o, err
		}
		if o.Token = strings.TrimSpace(string(text)); o.Token == "" {
			return o, fmt.Errorf("%s contains no token", c.tokenFile)
		}
	}
	if c.caFile == "" && c.certFile == "" && c.keyFile == "" {
		return o, nil
	}
	o.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	if c.caFile != "" {
		text, err := textfile.Read(c.caFile, textfile.MaxSize)
		if err != nil {
			return o, err
		}
		o.TLS.RootCAs = x509.NewCertPool()
		if !o.TLS.RootCAs.AppendCertsFromPEM(text) {
			return o, fmt.Errorf("%s contains no PEM certificate", c.caFile)
		}
	}
	if (c.certFile == "") != (c.keyFile == "") {
		return o, errors.New("--cert-file and --key-file must be used together")
	}
	if c.certFile == "" {
		return o, nil
	}
	cert, certErr := textfile.Read(c.certFile, textfile.MaxSize)
	key, keyErr := textfile.Read(c.keyFile, textfile.MaxSize)
	pair, err := tls.X509KeyPair(cert, key)
	o.TLS.Certificates = []tls.Certificate{pair}
	return o, cmp.Or(certErr, keyErr, err)
}
