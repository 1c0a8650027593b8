package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// withTargetFlags lets a command take SERVICE and SERVER from the flags with which lists select them. after is the number
// of arguments that follow SERVER.
func withTargetFlags(cmd *cobra.Command, after int) *cobra.Command {
	var service, server []string
	add := func(name string, to *[]string) {
		cmd.Flags().Func(name, "same as the argument", func(value string) error {
			if value == "" { // a drain would otherwise cover more than intended
				return errors.New("the name is empty")
			}
			*to = append(*to, value)
			return nil
		})
		cmd.Flags().Lookup(name).Hidden = true
	}
	add("service", &service)
	if strings.Contains(cmd.Use, "SERVER") {
		add("server", &server)
	}
	check, run := cmd.Args, cmd.RunE
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		at := max(len(args)-after, 0)
		args = slices.Concat(service, args[:at], server, args[at:])
		if err := check(cmd, args); err != nil {
			return err
		}
		_ = cmd.Flags().Parse(append([]string{"--"}, args...)) // updates Flags().Args(), and cannot fail
		return run(cmd, args)
	}
	return withReason(cmd)
}

// withReason adds --reason. Overrides and events have no field for it, so it follows the operator's name.
func withReason(cmd *cobra.Command) *cobra.Command {
	reason := cmd.Flags().String("reason", "", "short `text` that is recorded after your name")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		excess := len(signature(cmd)) - admin.MaxBy
		if excess > 0 || printable(*reason) != *reason || strings.ContainsRune(*reason, utf8.RuneError) {
			return usage(cmd, fmt.Errorf("--reason must be printable, and have at most %d bytes", max(len(*reason)-excess, 0)))
		}
		return nil
	}
	return cmd
}

// signature returns the name of the operator, followed by --reason.
func signature(cmd *cobra.Command) string {
	return strings.TrimPrefix(operator()+details(flagValue(cmd, "reason")), ": ")
}
