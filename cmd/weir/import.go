package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/config"
)

func newMigrateTraefik() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "traefik [FILE | -- FLAG...]",
		Short: "Convert Traefik's static configuration",
		Long: `Convert Traefik's static configuration, and print the result. The source is a file such as
traefik.yml, Traefik's flags, or the environment variables that begin with TRAEFIK_. Comments at the
top list the settings that behave differently; -o json omits them.

The conversion is optional, because weir also starts with Traefik's files, flags and variables. It
does not support all of Traefik's settings: "weir check" lists those that need a change.

Exit codes: 0 converted, 1 some settings are invalid, 2 usage error.`,
		Example: `  weir migrate traefik -- --entryPoints.web.address=:80 --providers.docker > weir.yaml
  weir migrate traefik traefik.yml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, flags := "", args
			if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				file, flags = args[0], nil
				if len(args) > 1 {
					return usage(cmd, fmt.Errorf("%s takes one file, got %d arguments", cmd.CommandPath(), len(args)))
				}
			}
			text, err := config.Import(file, flags, os.Environ())
			return errors.Join(err, printYAML(cmd, text))
		},
	}
	addOutputFlag(cmd)
	return cmd
}

// explainTraefikFlag adds a hint to the error about a flag that only Traefik has.
func explainTraefikFlag(err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) && config.IsTraefikFlag("--"+unknown.GetSpecifiedName()) {
		return fmt.Errorf("%w: Traefik's flags work only with run, check and config dump, and without a file", err)
	}
	return err
}

// withoutTraefikFlags removes Traefik's flags from the arguments of "weir run" if they include --configFile. Traefik
// also ignores its flags in that case.
func withoutTraefikFlags(args []string) (rest, ignored []string) {
	name := func(arg string) string {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		return name
	}
	isConfigFile := func(arg string) bool { return strings.EqualFold(name(arg), "configFile") }
	if len(args) == 0 || args[0] != "run" || !slices.ContainsFunc(args, isConfigFile) {
		return args, nil
	}
	known, inFlag := newRun().Flags(), false
	for _, arg := range args {
		switch isFlag := strings.HasPrefix(arg, "-"); {
		case config.IsTraefikFlag(arg) && !isConfigFile(arg) && known.Lookup(name(arg)) == nil:
			ignored, inFlag = append(ignored, "--"+name(arg)), !strings.Contains(arg, "=")
		case isFlag || !inFlag:
			rest, inFlag = append(rest, arg), false
		}
	}
	return rest, ignored
}
