package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
)

func newCluster() *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "List nodes, move virtual IPs and rotate cluster keys"}
	return newParent(cmd, inspection(newNodes()), withReason(newMove()), newForget(), newKeys())
}

func newNodes() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "nodes",
		Aliases: []string{"status", "list"},
		Short:   "List the nodes of the cluster and their virtual IPs",
	}
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Member, error) { return c.Members(ctx) })
}

func newForget() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "forget NODE",
		SuggestFor: []string{"remove", "delete", "leave"},
		Short:      "Forget a retired node",
		Long: `Make all nodes forget a node that has failed or left, also after their restarts. Stop the node first.
If it starts again, it joins as usual. Remove it from cluster.join before the next restart.`,
		Example: "  weir cluster forget lb-3",
		Args:    argCount(1, 1),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			done, err := c.Forget(ctx, admin.Forget{Node: args[0], By: operator()})
			if err != nil {
				return err
			}
			acks := confirmations(len(done.Acked), done.Missing, "runs a release with this command")
			return printResult(cmd, done, "forgot %s%s", done.Node, acks)
		})
	}
	return cmd
}

func newKeys() *cobra.Command {
	cmd := newView(&cobra.Command{
		Use:   "keys",
		Short: "List or rotate the cluster keys",
		Long: `List the fingerprints of the cluster keys, and how many nodes have them.

To rotate the key, install the new key, use it, remove the old key, and replace the key file on
every node. Each step must reach all nodes before the next.`,
		Example: `  weir cluster keys
  weir cluster keys install new.key
  weir cluster keys use c9f0f895fb98
  weir cluster keys remove 8f14e45fceea`,
	}, func(ctx context.Context, c *admin.Client) (*admin.Keys, error) { return c.Keys(ctx) })
	cmd.AddCommand(newKeysInstall(), newKeysUse(), newKeysRemove())
	return cmd
}

func newKeysInstall() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:   "install FILE|-",
		Short: "Install a key on all nodes",
		Long: `Install a key on all nodes. The nodes accept it immediately, and encrypt with it after
"weir cluster keys use". FILE contains one key in base64; - is standard input.`,
		Example: `  openssl rand -base64 32 > new.key
  weir cluster keys install new.key`,
		Args: argCount(1, 1),
	}, "installed", func(cmd *cobra.Command, arg string) (admin.KeyChange, error) {
		secret, err := readKey(cmd.InOrStdin(), arg)
		return admin.KeyChange{Do: "install", Secret: secret}, err
	})
}

func newKeysUse() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:     "use FINGERPRINT",
		Short:   "Encrypt with an installed key",
		Example: "  weir cluster keys use c9f0f895fb98",
		Args:    argCount(1, 1),
	}, "using", func(_ *cobra.Command, arg string) (admin.KeyChange, error) {
		return admin.KeyChange{Do: "use", Fingerprint: arg}, nil
	})
}

func newKeysRemove() *cobra.Command {
	return newKeyChange(&cobra.Command{
		Use:     "remove FINGERPRINT",
		Short:   "Remove a key from all nodes",
		Example: "  weir cluster keys remove 8f14e45fceea",
		Args:    argCount(1, 1),
	}, "removed", func(_ *cobra.Command, arg string) (admin.KeyChange, error) {
		return admin.KeyChange{Do: "remove", Fingerprint: arg}, nil
	})
}

// newKeyChange makes cmd change the cluster keys. parse turns the argument into the change, and done begins the line
// that is printed on success.
func newKeyChange(cmd *cobra.Command, done string,
	parse func(*cobra.Command, string) (admin.KeyChange, error)) *cobra.Command {
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change, err := parse(cmd, args[0])
		if err != nil {
			return err
		}
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			got, err := c.ChangeKeys(ctx, change)
			if err != nil {
				return err
			}
			return printResult(cmd, got, "%s %s (%s)\n", done, got.Changed, admin.Acks(got.Acked, got.Missing))
		})
	}
	return cmd
}

// maxKeyFile is the maximum size of a key file in bytes.
const maxKeyFile = 64 << 10

// readKey reads exactly one key from a file, or from in if the file is "-".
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
		return nil, errors.New(name + " contains more than one key: write the new key to a separate file")
	}
	return keys[0], nil
}
