package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
)

func newKeys() *cobra.Command {
	cmd := newView(&cobra.Command{
		Use:   "keys",
		Short: "Manage the encryption keys of a cluster",
		Long: `List the encryption keys of a cluster by fingerprint, and how many nodes have them.

To replace a key, install the new one, use it, remove the old one, and replace the key file of every node.
Each step must reach all nodes before the next.`,
		Example: `  weir keys
  weir keys install new.key
  weir keys use c9f0f895fb98
  weir keys remove 8f14e45fceea`,
	}, func(ctx context.Context, c *admin.Client) (*admin.Keys, error) { return c.Keys(ctx) })
	cmd.AddCommand(newKeysInstall(), newKeysUse(), newKeysRemove())
	return cmd
}

func newKeysInstall() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:   "install FILE|-",
		Short: "Install a key on all nodes",
		Long: `Install a key on all nodes. They decrypt with it, and encrypt with it after "weir keys use".
FILE holds one key in base64; - is standard input.`,
		Example: `  openssl rand -base64 32 > new.key
  weir keys install new.key`,
		Args: argCount(1, 1),
	}, "installed", func(cmd *cobra.Command, arg string) (admin.KeyChange, error) {
		secret, err := readKey(cmd.InOrStdin(), arg)
		return admin.KeyChange{Do: "install", Secret: secret}, err
	})
}

func newKeysUse() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:   "use FINGERPRINT",
		Short: "Encrypt with an installed key",

		Example: "  weir keys use c9f0f895fb98",
		Args:    argCount(1, 1),
	}, "using", func(_ *cobra.Command, arg string) (admin.KeyChange, error) {
		return admin.KeyChange{Do: "use", Fingerprint: arg}, nil
	})
}

func newKeysRemove() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:   "remove FINGERPRINT",
		Short: "Remove a key from all nodes",

		Example: "  weir keys remove 8f14e45fceea",
		Args:    argCount(1, 1),
	}, "removed", func(_ *cobra.Command, arg string) (admin.KeyChange, error) {
		return admin.KeyChange{Do: "remove", Fingerprint: arg}, nil
	})
}

// newKeyChange makes cmd change the keys. read turns the argument into the change; done begins the line printed on success.
func newKeyChange(cmd *cobra.Command, done string, read func(*cobra.Command, string) (admin.KeyChange, error)) *cobra.Command {
	var api adminClient
	api.addTo(cmd, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change, err := read(cmd, args[0])
		if err != nil {
			return err
		}
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			got, err := c.ChangeKeys(ctx, change)
			if err != nil {
				return err
			}
			if api.output == "json" {
				return admin.Render(cmd.OutOrStdout(), api.output, got, time.Now())
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s %s (%s)\n", done, got.Changed, admin.Acks(got.Acked, got.Missing))
			return nil
		})
	}
	return cmd
}

// maxKeyFile is the maximum size of a key file in bytes.
const maxKeyFile = 64 << 10

// readKey reads a file with exactly one key, or in if the file is "-".
func readKey(in io.Reader, file string) ([]byte, error) {
	name := file
	if file == "-" {
		name = "standard input"
	} else {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, maxKeyFile+1))
	if err == nil && len(text) > maxKeyFile {
		err = fmt.Errorf("longer than %d bytes", maxKeyFile)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	keys, err := config.ParseClusterKeys(name, textfile.Decode(text))
	if err != nil {
		return nil, err
	}
	if len(keys) > 1 {
		return nil, errors.New(name + " holds more than one key: write the new one to a separate file")
	}
	return keys[0], nil
}
