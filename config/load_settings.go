package config

import (
	"reflect"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/weirlb/weir/config/internal/tree"
)

// Setting is a process setting: a value that a flag or an environment variable can
// override.
type Setting struct {
	Path string // the key, such as log.level; also the flag's name
	Env  string // the environment variable, such as WEIR_LOG_LEVEL
	Doc  string // description
}

// processSections are the sections with process settings. Other sections have names
// chosen by the user, which do not fit into variable names.
var processSections = []string{"log", "accessLog", "admin", "engine"}

// Settings returns all process settings.
func Settings() []Setting {
	var out []Setting
	eachSetting(reflect.TypeFor[Config](), func(section, f field) {
		at := section.key + "." + f.key
		out = append(out, Setting{
			Path: at,
			Env:  "WEIR_" + strings.ToUpper(strings.ReplaceAll(at, ".", "_")),
			Doc:  f.doc,
		})
	})
	return out
}

// eachSetting calls yield for every key of every process section that has a single value.
func eachSetting(config reflect.Type, yield func(section, key field)) {
	for _, name := range processSections {
		section := *fieldByKey(keysOf(config), name)
		t := section.typ
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		for _, f := range keysOf(t) {
			if isScalar(f.typ) {
				yield(section, f)
			}
		}
	}
}

// AddFlags defines a flag for each process setting, named like its key: --log.level,
// --engine.loops. Set [Loader.Flags] to fs after parsing.
func AddFlags(fs *pflag.FlagSet) {
	for _, s := range Settings() {
		fs.String(s.Path, "", s.Doc+" ["+s.Env+"]")
	}
}

// bindSettings registers the environment variables and flags with viper. Other variables
// that start with WEIR_ are ignored: Kubernetes, for example, sets some for a service
// named weir.
func bindSettings(v *viper.Viper, flags *pflag.FlagSet) error {
	for _, s := range Settings() {
		if err := v.BindEnv(s.Path, s.Env); err != nil {
			return err
		}
		if f := changedFlag(flags, s.Path); f != nil {
			if err := v.BindPFlag(s.Path, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func changedFlag(flags *pflag.FlagSet, name string) *pflag.Flag {
	if flags == nil {
		return nil
	}
	if f := flags.Lookup(name); f != nil && f.Changed {
		return f
	}
	return nil
}

// override applies the settings from flags and environment variables to cfg, with the same
// checks as for values in a file. Values from files are nodes and already decoded.
func (d *decoder) override(cfg *Config, v *viper.Viper, flags *pflag.FlagSet) {
	root := reflect.ValueOf(cfg).Elem()
	eachSetting(root.Type(), func(section, f field) {
		p := tree.Path{}.Key(section.key).Key(f.key)
		written, ok := v.Get(p.Text).(string)
		if !ok {
			return
		}
		from := tree.Position{File: "environment variable WEIR_" + strings.ToUpper(strings.ReplaceAll(p.Text, ".", "_"))}
		if changedFlag(flags, p.Text) != nil {
			from.File = "flag --" + p.Text
		}
		target := root.Field(section.index)
		if target.Kind() == reflect.Pointer {
			if target.IsNil() {
				target.Set(reflect.New(target.Type().Elem()))
				setDefaults(target.Elem())
			}
			target = target.Elem()
		}
		d.origin.Set(p.Text, from)
		d.value(p, f, scalarNode(f.typ, written, from), target.Field(f.index))
	})
}

// scalarNode converts text to a node, of the kind that t expects if possible.
func scalarNode(t reflect.Type, written string, from tree.Position) *tree.Node {
	n := &tree.Node{Kind: tree.Text, Pos: from, Value: written}
	if _, err := strconv.ParseInt(written, 0, 64); err == nil && t.Kind() == reflect.Int {
		n.Kind = tree.Integer
	}
	return n
}
