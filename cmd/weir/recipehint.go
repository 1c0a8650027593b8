package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/cmd/weir/internal/proxy"
)

// Hints for tasks that the shell solves. The guide "Operate" has the recipes.
const (
	csvHint   = `for CSV, pipe a table through: sed -E 's/"/""/g; s/  +/","/g; s/.*/"&"/'`
	hookHint  = `to run a command for each event, pipe "weir events --follow" into a loop; see "Scripts" in the guide "Operate"`
	resetHint = `counters cannot be reset; "weir top" shows the last five minutes, and "Scripts" in the guide "Operate" ` +
		`shows how to count from a moment`
	candidateHint = `for a file that is not active, use "weir routers test -c FILE URL" for HTTP routes, or ` +
		`"weir config diff FILE" for all changes`
)

// recipeWords lists, for each hint, the words that users try as a command, an argument or a flag.
var recipeWords = map[string][]string{
	csvHint:   {"csv", "tsv", "export"},
	hookHint:  {"exec", "hook", "hooks", "notify", "on-down", "alert", "alerts", "webhook"},
	resetHint: {"reset", "clear", "zero", "counters", "reset-counters", "reset-stats"},
}

// recipeFor returns the hint for a word, or "".
func recipeFor(word string) string {
	for hint, words := range recipeWords {
		if slices.Contains(words, word) {
			return hint
		}
	}
	return ""
}

// recipeForFlag returns the hint for a flag that a command lacks, or "".
func recipeForFlag(cmd *cobra.Command, flag string) string {
	isOneOf := func(names string) bool { return slices.Contains(strings.Fields(names), cmd.Name()) }
	switch {
	case isOneOf("undrain release") && flag == "all":
		return `name each server or service; "weir overrides" lists them`
	case !isInspection(cmd):
		return ""
	case flag == "since" && isOneOf("top services servers entrypoints routers"):
		return "it is a flag of " + firstOf(commandsWithFlag(cmd.Root(), flag), maxFlagHints) + "; " + resetHint
	case isOneOf("explain") && slices.Contains([]string{"c", "config", "f", "file", "dry-run"}, flag):
		return candidateHint
	case isOneOf("connections") && strings.HasPrefix(flag, "idle"):
		return "use --sort idle"
	case isOneOf("servers") && slices.Contains([]string{"up", "down", "draining", "ejected"}, flag):
		return "use --state " + flag
	case isOneOf("events errors") && slices.Contains([]string{"tail", "last", "lines"}, flag):
		return "use --limit"
	case isOneOf("connections") && flag == "count":
		return `"weir services" and "weir servers" show the number as ACTIVE`
	case isOneOf("status") && (flag == "q" || flag == "quiet"):
		return `use "weir status --strict > /dev/null"`
	case flag == "no-headers" || flag == "no-header":
		return "pipe the table through: tail -n +2"
	case flag == "format":
		return "use -o json; " + csvHint
	}
	return recipeFor(flag)
}

// refuseTimedDrain returns the error for "weir drain --for", with a command line that has the same effect. The stored
// overrides have no field for an end.
func refuseTimedDrain(cmd *cobra.Command, args []string, d time.Duration) error {
	drain, undrain := slices.Concat([]string{"weir", "drain"}, args), slices.Concat([]string{"weir", "undrain"}, args)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		word := "--" + f.Name + "=" + f.Value.String()
		switch f.Name {
		case "for", "service", "server", "json": // the arguments include --service and --server
		case "over", "wait":
			drain = append(drain, word)
		default:
			drain, undrain = append(drain, word), append(undrain, word)
		}
	})
	return usageError{fmt.Errorf("a drain does not expire, so nothing was drained; to end it after %s, run:\n"+
		"  %s && sleep %.0f && %s\nto close the open connections within that time, use --over",
		d, proxy.ShellLine(drain...), max(d, 0).Seconds(), proxy.ShellLine(undrain...))}
}
