package toolbox

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const shUsage = "weir's built-in version supports only -c with simple commands, quotes, $VARIABLES, " +
	"the operators | || && and ;, and redirections to /dev/null"

// command is a simple command of a script.
type command struct {
	after        string // the operator before the command; ";" for the first one
	words        []string
	redirections []string // without spaces, such as 2>&1
}

var (
	redirection = regexp.MustCompile(`^(?:[12&]?>>?\s*/dev/null|2>&1|1?>&2)`)
	operator    = regexp.MustCompile(`^(?:\|\||&&|[|;\n])`)
	variable    = regexp.MustCompile(`^\$(?:(\w+)|\{(\w+)(?::-([^}$]*))?\})`)
	keywords    = []string{"if", "for", "while", "until", "case", "{", "!"}
)

// parse splits a script into commands, and expands its variables.
func parse(script string) ([]command, error) {
	all := []command{{after: ";"}}
	for script = strings.TrimLeft(script, " \t"); script != ""; script = strings.TrimLeft(script, " \t") {
		last := &all[len(all)-1]
		if found := redirection.FindString(script); found != "" {
			last.redirections = append(last.redirections, strings.Join(strings.Fields(found), ""))
			script = script[len(found):]
			continue
		}
		found := operator.FindString(script)
		script = script[len(found):]
		switch {
		case found == "":
			word, rest, err := readWord(script)
			if err != nil || (len(last.words) == 0 && slices.Contains(keywords, word)) {
				return nil, cmp.Or(err, fmt.Errorf("%q is not supported", word))
			}
			last.words, script = append(last.words, word), rest
		case len(last.words) > 0:
			all = append(all, command{after: strings.ReplaceAll(found, "\n", ";")})
		case found != "\n":
			return nil, fmt.Errorf("no command before %s", found)
		}
	}
	if last := all[len(all)-1]; len(last.words) > 0 {
		return all, nil
	} else if last.after != ";" {
		return nil, fmt.Errorf("no command after %s", last.after)
	}
	return all[:len(all)-1], nil
}

// readWord reads the word at the start of a script.
func readWord(script string) (word, rest string, err error) {
	var text strings.Builder
	var quote byte // zero outside of quotes
	for rest = script; rest != ""; {
		c, length := rest[0], 1
		switch m := variable.FindStringSubmatch(rest); {
		case c == quote:
			quote = 0
		case quote == '\'':
			text.WriteByte(c)
		case c == '\\' && len(rest) > 1 && (quote == 0 || strings.Contains("\"\\$`", rest[1:2])):
			text.WriteString(strings.Trim(rest[1:2], "\n"))
			length = 2
		case m != nil:
			text.WriteString(cmp.Or(os.Getenv(m[1]+m[2]), m[3]))
			length = len(m[0])
		case c == '`' || (c == '$' && len(rest) > 1 && strings.Contains("({?", rest[1:2])):
			return "", "", fmt.Errorf("%.10q is not supported", rest)
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && strings.Contains(" \t\n|&;<>()", rest[:1]):
			if rest == script {
				return "", "", fmt.Errorf("%.10q is not supported", rest)
			}
			return text.String(), rest, nil
		default:
			text.WriteByte(c)
		}
		rest = rest[length:]
	}
	if quote != 0 {
		return "", "", errors.New("a quote is not closed")
	}
	return text.String(), "", nil
}

func sh(args []string, s Streams) error {
	if len(args) < 2 || args[0] != "-c" {
		return errors.New(shUsage)
	}
	commands, err := parse(args[1])
	if err != nil {
		return fmt.Errorf("%w; %s", err, shUsage)
	}
	code, skip, in := 0, false, s.In
	for i, c := range commands {
		if c.after != "|" {
			skip, in = (c.after == "&&" && code != 0) || (c.after == "||" && code == 0), s.In
		}
		if skip {
			continue
		}
		own := Streams{in, s.Out, s.Err}
		if i+1 < len(commands) && commands[i+1].after == "|" {
			pipe := new(bytes.Buffer) // the commands of a pipeline run one at a time
			own.Out, in = pipe, pipe
		}
		if c.words[0] == "exit" {
			if len(c.words) > 1 {
				if code, err = strconv.Atoi(c.words[1]); err != nil {
					return fmt.Errorf("exit: %q is not a number", c.words[1])
				}
			}
			break
		}
		code = run(c.words, c.redirect(own), i == len(commands)-1)
	}
	return exitCode(code)
}

func (c command) redirect(s Streams) Streams {
	for _, r := range c.redirections {
		switch {
		case r == "2>&1":
			s.Err = s.Out
		case strings.HasSuffix(r, "&2"):
			s.Out = s.Err
		case r[0] == '&':
			s.Out, s.Err = io.Discard, io.Discard
		case r[0] == '2':
			s.Err = io.Discard
		default:
			s.Out = io.Discard
		}
	}
	return s
}

// run runs a simple command and returns its exit code. The last command of a script replaces this process if it can, so
// that it receives the container's signals.
func run(words []string, s Streams, last bool) int {
	if words[0] == "exec" && len(words) > 1 {
		words, last = words[1:], true
	}
	switch words[0] {
	case "true", ":":
		return 0
	case "false":
		return 1
	case "echo":
		fmt.Fprintln(s.Out, strings.Join(words[1:], " "))
		return 0
	}
	if code, ok := Run(words[0], words[1:], s); ok {
		return code
	}
	cmd := exec.Command(words[0], words[1:]...)
	err := cmd.Err
	if err == nil && last && s == (Streams{os.Stdin, os.Stdout, os.Stderr}) {
		err = syscall.Exec(cmd.Path, words, os.Environ())
	} else {
		cmd.Stdin, cmd.Stdout, cmd.Stderr = s.In, s.Out, s.Err
		err = cmd.Run()
	}
	if cmd.ProcessState != nil {
		return cmd.ProcessState.ExitCode() & 0xff
	}
	fmt.Fprintf(s.Err, "sh: %v\n", err)
	return 127
}
