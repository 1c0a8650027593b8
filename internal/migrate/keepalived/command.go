package keepalived

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

var (
	// noEffect matches the end of a command line that changes neither what runs nor whether it succeeds.
	noEffect = regexp.MustCompile(`(\s*(\s[12]|&)?>\s*(/dev/null|&[12])|\s*&&\s*exit 0|\s*\|\|\s*exit 1)*\s*$`)

	quotedText  = regexp.MustCompile(`'[^']*'|"[^"]*"`)
	commandWord = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
)

var errNeedsShell = errors.New("weir runs no shell: move the command into a script")

// commandLine returns the arguments of a directive as one command line, whether it is in quotes or not.
func commandLine(d migrate.Directive) string {
	words := slices.Clone(d.Args)
	for i, word := range words {
		if i > 0 && strings.Contains(word, " ") {
			words[i] = `"` + word + `"`
		}
	}
	return strings.Join(words, " ")
}

// splitCommand returns the program and arguments of a command line. It never adds a shell.
func splitCommand(line string) (command []string, err error) {
	line = noEffect.ReplaceAllString(line, "")
	if strings.ContainsAny(quotedText.ReplaceAllString(line, ""), "|&;<>()$`\\'\"") || strings.HasPrefix(line, "[[") {
		return nil, errNeedsShell
	}
	for _, word := range commandWord.FindAllString(line, -1) {
		command = append(command, quotedText.ReplaceAllStringFunc(word, func(q string) string { return q[1 : len(q)-1] }))
	}
	if migrate.Arg(command, 0) == "" {
		return nil, errors.New("the command is empty")
	}
	return command, nil
}

// Common scripts that need a shell or root, and have an equivalent that does not.
var (
	connects   = regexp.MustCompile(`^<\s*/dev/tcp/([\w.-]+)/(\d+)$`)
	fileAbsent = regexp.MustCompile(`^\[\[? (-[ef]) ([\w./-]+) \]\]? *&& *exit 1 *\|\| *exit 0$`)
	signalZero = regexp.MustCompile(`^(?:[\w/]*/)?(killall|pkill) (?:-q )?-0 (?:-q )?(\w[\w.-]*)$`)
)

func scriptCondition(line string) (*migrate.Map, error) {
	if m := connects.FindStringSubmatch(line); m != nil {
		address, err := migrate.ServerAddress(m[1], m[2])
		return migrate.Of("host", address), err
	}
	if m := fileAbsent.FindStringSubmatch(line); m != nil {
		return migrate.Of("command", []string{"test", "!", m[1], m[2]}), nil
	}
	command, err := splitCommand(line)
	switch m := signalZero.FindStringSubmatch(strings.Join(command, " ")); {
	case m != nil && m[1] == "killall":
		return processCondition(m[2]), nil
	case m != nil:
		command = []string{"pgrep", m[2]}
	case migrate.IsOneOf(migrate.Arg(command, 0), "exit if cd source ."):
		err = errNeedsShell
	}
	return migrate.Of("command", command), err
}

// privileged matches what the packaged service cannot do: use home directories, gain privileges, or signal others.
var privileged = regexp.MustCompile(`(^|\s)/(root|home)/|^([\w/]*/)?(sudo|su|kill|killall|pkill)\s`)

// reportPrivileges reports the key command of a condition or check if it fails under weir's systemd unit.
func (c *converter) reportPrivileges(at migrate.Position, keys *migrate.Map) {
	const advice = "weir's systemd unit has no root privileges and hides home directories"
	if command, _ := keys.Get("command").([]string); privileged.MatchString(strings.Join(command, " ")) {
		c.t.Report(migrate.Lost, at, "always fails as a service, because %s: move or change the command", advice)
		keys.Comment("command", "Move or change this command: "+advice+".")
	}
}

func processCondition(name string) *migrate.Map {
	kernelName := fmt.Sprintf("%.15s", name)
	return migrate.Of("command", []string{"pgrep", "-x", regexp.QuoteMeta(kernelName)})
}

var processTool = regexp.MustCompile(`\b(killall|pkill|kill|pidof|pgrep|ps|systemctl|service|init\.d)\b`)

// controlsProxy reports whether a command line tests, starts or stops the proxy that weir replaces.
func (c *converter) controlsProxy(line string) bool {
	isSingle := !strings.ContainsAny(noEffect.ReplaceAllString(line, ""), "&;")
	return c.namesProxy(line) && processTool.MatchString(line) && isSingle
}

// watchesProxy is also true for a script that is named after the proxy, such as check_haproxy.sh.
func (c *converter) watchesProxy(subject migrate.Directive) bool {
	words := strings.Fields(subject.Text())
	if len(words) > 1 && migrate.IsOneOf(filepath.Base(words[0]), "sh bash") {
		words = words[1:]
	}
	return c.controlsProxy(subject.Text()) || c.namesProxy(filepath.Base(migrate.Arg(words, 0)))
}

// reportProxyInScript reports a condition whose script uses the replaced proxy, for example its process or its socket.
// The condition stays, because the script may test other things too.
func (c *converter) reportProxyInScript(at migrate.Position, condition *migrate.Map) {
	command, _ := condition.Get("command").([]string)
	if migrate.IsOneOf(filepath.Base(migrate.Arg(command, 0)), "sh bash python python3 perl") {
		command = command[1:]
	}
	file := migrate.Arg(command, 0)
	if c.options.Replaced == "" || !filepath.IsAbs(file) {
		return
	}
	content, _ := c.t.Host.ReadFile(file) // the script may be on another host
	script := string(content)
	if strings.Contains(script, "\x00") || !c.t.Spend(len(script)) { // only text can be searched
		return
	}
	for line := range strings.Lines(script) {
		if c.namesProxy(line) && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			c.t.Report(migrate.Lost, at, "%s refers to %[2]s, and may keep the address off all nodes once %[2]s has "+
				"stopped: change the script, or remove the condition", file, c.options.Replaced)
			return
		}
	}
}

func (c *converter) namesProxy(text string) bool {
	return c.options.Replaced != "" && strings.Contains(strings.ToLower(text), c.options.Replaced)
}
