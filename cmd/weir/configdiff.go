package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

func newConfigShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show [NUMBER]",
		Aliases: []string{"get"},
		Short:   "Print the active configuration of a running weir",
		Long: `Print the active configuration with its defaults, or the one with a number from
"weir config history". Secrets are replaced by (hidden).`,
		Args: argCount(0, 1),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		settings, err := settingsOf(cmd, strings.Join(args, ""))
		if err != nil {
			return err
		}
		if wantsJSON(cmd) {
			return printJSON(cmd, settings)
		}
		enc := yaml.NewEncoder(cmd.OutOrStdout())
		enc.SetIndent(2)
		return errors.Join(enc.Encode(settings), enc.Close())
	}
	return cmd
}

func newConfigDiff() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "diff [FROM] [TO]",
		Short: "Compare configurations: files, nodes or numbers from the history",
		Long: `Print the settings that differ between two configurations. Each is a number from
"weir config history", a file or directory, or the name of a node. One argument is compared with the
active configuration, and the default is the file that "weir check" would read. Secrets are not compared.`,
		Example: `  weir config diff new.yaml
  weir config diff 3 4`,
		Args: argCount(0, 2),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			var err error
			if args, err = configPaths(nil, defaultConfigPaths); err != nil {
				return usage(cmd, err)
			}
		}
		if len(args) == 1 {
			args = []string{"", args[0]}
		}
		var values [2]map[string]string
		for i, source := range args {
			settings, err := settingsOf(cmd, source)
			if err != nil {
				return err
			}
			values[i] = make(map[string]string)
			flatten(values[i], "", settings)
		}
		list := differences(values[0], values[1])
		return printResult(cmd, list, "%s", formatDifferences(list, args[0], args[1]))
	}
	return cmd
}

// settingsOf returns the configuration of a source as "weir config diff" describes it, or the active one for "".
func settingsOf(cmd *cobra.Command, source string) (settings map[string]any, err error) {
	number, numberErr := strconv.Atoi(source)
	_, statErr := os.Stat(source)
	var text []byte
	if numberErr != nil && (statErr == nil || strings.Contains(source, "/")) {
		text, err = dumpHidden(source)
	} else {
		text, err = fetch(cmd, func(c *admin.Client, ctx context.Context) (json.RawMessage, error) {
			if numberErr == nil {
				return c.RecordedConfig(ctx, number)
			}
			if source == "" {
				return c.Config(ctx)
			}
			if members, _ := c.Members(ctx); findMember(members, source) == nil {
				return nil, fmt.Errorf("%q is no number, file or node", source)
			}
			return c.OnNode(source).Config(ctx)
		})
	}
	if err == nil {
		err = yaml.Unmarshal(text, &settings) // unlike package json, it keeps integers
	}
	return settings, err
}

func dumpHidden(path string) ([]byte, error) {
	cfg, err := config.Load(path)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = cfg.Hidden().WriteJSON(&text)
	return text.Bytes(), err
}

// flatten adds the values below a key, as JSON. A list is one value.
func flatten(values map[string]string, key string, value any) {
	if section, ok := value.(map[string]any); ok && len(section) > 0 {
		for name, v := range section {
			flatten(values, strings.TrimPrefix(key+"."+name, "."), v)
		}
		return
	}
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false) // rules have "&&"
	_ = enc.Encode(value)    // it was decoded from JSON
	values[key] = strings.TrimSpace(text.String())
}

// difference is an item of "weir config diff". A missing value means that the configuration lacks the key.
type difference struct {
	Key  string          `json:"key"`
	From json.RawMessage `json:"from,omitempty"`
	To   json.RawMessage `json:"to,omitempty"`
}

func differences(from, to map[string]string) []difference {
	all := maps.Clone(from)
	maps.Copy(all, to)
	list := []difference{}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if from[key] != to[key] {
			list = append(list, difference{key, []byte(from[key]), []byte(to[key])})
		}
	}
	return list
}

func formatDifferences(list []difference, from, to string) string {
	if len(list) == 0 {
		return "no differences\n"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "--- %s\n+++ %s\n", printable(cmp.Or(from, "active")), printable(to))
	for _, d := range list {
		for i, value := range []json.RawMessage{d.From, d.To} {
			if len(value) > 0 {
				fmt.Fprintf(&b, "%c %s: %s\n", "-+"[i], printable(d.Key), printable(string(value)))
			}
		}
	}
	return b.String()
}
