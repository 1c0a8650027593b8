package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/cmd/weir/internal/proxy"
	"github.com/weirlb/weir/internal/address"
	"github.com/weirlb/weir/internal/spelling"
)

// proxyFlagNames lists, for flags of "weir proxy", the names that other programs use.
var proxyFlagNames = map[string][]string{
	"from":           {"listen", "l", "address", "port", "frontend", "protocol", "tcp", "udp"},
	"to":             {"server", "servers", "backend", "backends", "upstream", "target", "host"},
	"password-file":  {"password", "pass", "p", "a"},
	"user":           {"username", "u", "U"},
	"join":           {"peer", "peers", "nodes", "cluster"},
	"key-file":       {"key", "secret"},
	"accessLog.path": {"access-log", "accesslog"},
	"vip":            {"virtual-ip", "floating-ip"},
	"allow":          {"allowlist", "whitelist", "source-range"},
}

// explainProxyFlag says what to use instead of an unknown flag. It omits the flag's value, which may be a password.
func explainProxyFlag(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return usage(cmd, err)
	}
	name, dashes := unknown.GetSpecifiedName(), "--"
	if unknown.GetSpecifiedShortnames() != "" {
		dashes = "-"
	}
	hint := `for other settings, write a file with --print, edit it, and start "weir run FILE"`
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		similar := len(name) > 1 && spelling.IsMisspelling(name, f.Name)
		if similar || unknown.GetSpecifiedShortnames() == f.Name || slices.Contains(proxyFlagNames[f.Name], name) {
			hint = "use --" + f.Name
		}
	})
	return usage(cmd, fmt.Errorf("unknown flag: %s%s; %s", dashes, name, hint))
}

// proxyArgs refuses arguments, which are usually further values of a flag.
func proxyArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := errors.New("weir proxy takes no arguments; write --from ADDRESS --to ADDRESS, and separate the values of " +
		"a flag with commas")
	otherList := slices.ContainsFunc([]string{"join", "vip", "allow", "resolver", "user"}, cmd.Flags().Changed)
	if otherList || !cmd.Flags().Changed("from") {
		return usage(cmd, err)
	}
	return usageError{fmt.Errorf("%w:\n  %s", err, correctedProxyCommand(cmd, args))}
}

// explainProxyOptions adds the corrected command to an error in the flags, if there is an obvious one.
func explainProxyOptions(cmd *cobra.Command, err error) error {
	if errors.Is(err, address.ErrPassword) || errors.Is(err, address.ErrSpaces) {
		return usageError{fmt.Errorf("%w; run:\n  %s", err, correctedProxyCommand(cmd, nil))}
	}
	return usage(cmd, err)
}

var listSeparator = regexp.MustCompile(`[,\s]+`)

// correctedProxyCommand returns the command line with more servers, and without passwords and spaces in addresses.
func correctedProxyCommand(cmd *cobra.Command, servers []string) string {
	from, _ := cmd.Flags().GetStringArray("from") // fails only for an unknown flag
	to, _ := cmd.Flags().GetStringArray("to")
	words, flag := []string{"weir", "proxy"}, "--from"
	hadPassword, logsIn := false, false
	for _, value := range slices.Concat(from[:1], to, servers) {
		_, err := address.Parse(value)
		hadPassword = hadPassword || errors.Is(err, address.ErrPassword)
		value = strings.Trim(listSeparator.ReplaceAllString(address.Redact(value), ","), ",")
		if parsed, err := address.Parse(value); err == nil && proxy.LogsIn(parsed[0].Scheme) {
			logsIn = true
		}
		words = append(words, flag, value)
		flag = "--to"
	}
	if hadPassword && logsIn && !cmd.Flags().Changed("password-file") {
		words = append(words, "--password-file", "FILE")
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch list, isList := f.Value.(pflag.SliceValue); {
		case f.Name == "from" || f.Name == "to":
		case isList:
			words = append(words, "--"+f.Name+"="+strings.Join(list.GetSlice(), ","))
		case f.NoOptDefVal != "" && f.NoOptDefVal == f.Value.String():
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+f.Value.String())
		}
	})
	return proxy.ShellLine(words...)
}
