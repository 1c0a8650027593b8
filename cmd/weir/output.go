package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
)

// outputFormat is the value of --output.
type outputFormat string

func (f *outputFormat) String() string { return string(*f) }

func (f *outputFormat) Type() string { return "string" }

func (f *outputFormat) Set(value string) error {
	switch value {
	case "text", "json", "table": // table is the older name of text
		*f = outputFormat(value)
		return nil
	case "csv", "tsv":
		return errors.New("use text or json; " + csvHint)
	case "wide":
		return errors.New(`use text or json; add "| cat" for all columns`)
	}
	return errors.New("use text or json")
}

// addOutputFlag adds --output, and --json as its older, hidden spelling.
func addOutputFlag(cmd *cobra.Command) {
	format := outputFormat("text")
	cmd.Flags().VarP(&format, "output", "o", "output `format`: text or json")
	cmd.Flags().BoolFunc("json", "same as -o json", func(value string) error {
		on, err := strconv.ParseBool(value)
		if on {
			format = "json"
		}
		return err
	})
	cmd.Flags().Lookup("json").Hidden = true
	completeFlag(cmd, "output", "text", "json")
}

func wantsJSON(cmd *cobra.Command) bool { return cmd.Flag("output").Value.String() == "json" }

func printJSON(cmd *cobra.Command, v any) error {
	enc := json.NewEncoder(cmd.OutOrStdout())
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// printResult prints v with -o json, and otherwise the formatted text.
func printResult(cmd *cobra.Command, v any, format string, args ...any) error {
	if wantsJSON(cmd) {
		return printJSON(cmd, v)
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), format, args...)
	return err
}

// printYAML prints a configuration, converted to JSON with -o json.
func printYAML(cmd *cobra.Command, text []byte) error {
	var v map[string]any
	if wantsJSON(cmd) {
		if err := yaml.Unmarshal(text, &v); err != nil {
			return err
		}
	}
	return printResult(cmd, v, "%s", text)
}

// count returns a number with a noun whose plural ends in s or es.
func count[N int | int64](n N, noun string) string {
	switch {
	case n == 1:
	case noun[len(noun)-1] == 's':
		noun += "es"
	default:
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// firstOf lists up to limit items, and counts the rest.
func firstOf(items []string, limit int) string {
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:limit], ", "), len(items)-limit)
}
