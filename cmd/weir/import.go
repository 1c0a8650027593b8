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

func newImport() *cobra.Command {
	return &cobra.Command{
		Use:   "import [FILE | -- FLAG...]",
		Short: "Convert what Traefik starts with to a configuration file",
		Long: `Convert what Traefik starts with to a configuration file of weir, and print it: the file traefik.yml or traefik.toml,
or its flags, or the environment variables that begin with TRAEFIK_. Comments at the top say what has another meaning.

weir can also read Traefik's files directly, including those with routers, services and middlewares. It does not support
all of Traefik's settings: "weir check" lists those that need a change.

Exit codes: 0 converted, 1 parts are not valid, 2 wrong command line.`,
		Example: `  weir import -- --entryPoints.web.address=:80 --providers.docker > weir.yaml
  weir import traefik.yml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, flags := "", args
			if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				file, flags = args[0], nil
				if len(args) > 1 {
					return usage(cmd, fmt.Errorf("weir import takes one file, got %d arguments", len(args)))
				}
			}
			text, err := config.Import(file, flags, os.Environ())
			if _, writeErr := cmd.OutOrStdout().Write(text); writeErr != nil {
				return errors.Join(err, writeErr)
			}
			return err
		},
	}
}

// traefikSections are those of Traefik's flags that weir run does not have.
var traefikSections = []string{"accesslog", "api", "certificatesresolvers", "entrypoints", "experimental", "global", "metrics", "ping", "providers", "serverstransport", "tracing"}

// explainTraefikFlag says what to do with a flag that only Traefik has.
func explainTraefikFlag(err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) && isTraefikFlag(unknown.GetSpecifiedName()) {
		return fmt.Errorf("%w: weir import writes Traefik's flags to a file", err)
	}
	return err
}

func isTraefikFlag(name string) bool {
	section, _, _ := strings.Cut(strings.ToLower(name), ".")
	return slices.Contains(traefikSections, section)
}

// withoutTraefikFlags removes Traefik's flags beside --configFile from the arguments of weir run. Traefik reads the file alone then.
func withoutTraefikFlags(args []string) (rest, ignored []string) {
	name := func(arg string) string {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		return name
	}
	if len(args) == 0 || args[0] != "run" || !slices.ContainsFunc(args, func(arg string) bool { return strings.EqualFold(name(arg), "configFile") }) {
		return args, nil
	}
	known, inFlag := newRun().Flags(), false
	for _, arg := range args {
		switch isFlag := strings.HasPrefix(arg, "-"); {
		case isFlag && isTraefikFlag(name(arg)) && known.Lookup(name(arg)) == nil:
			ignored, inFlag = append(ignored, "--"+name(arg)), !strings.Contains(arg, "=")
		case isFlag || !inFlag:
			rest, inFlag = append(rest, arg), false
		}
	}
	return rest, ignored
}
