// Package toolbox has minimal versions of sh, wget, nc and grep for the health checks of containers. The drop-in image
// contains only weir's binary, which acts as one of these programs if it is started under that name.
package toolbox

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/weirlb/weir/internal/httpclient"
)

// Streams are the standard input and outputs of a program.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// exitCode is the error of a program that fails without a message.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprintf("exit status %d", int(c)) }

// program returns the program with a name, or nil.
func program(name string) func(args []string, s Streams) error {
	return map[string]func([]string, Streams) error{"sh": sh, "wget": wget, "nc": nc, "grep": grep}[name]
}

// Run runs the program with a name, and returns its exit code. ok is false if there is no such program.
func Run(name string, args []string, s Streams) (code int, ok bool) {
	run := program(name)
	if run == nil {
		return 0, false
	}
	err := run(args, s)
	if code, silent := errors.AsType[exitCode](err); silent || err == nil {
		return int(code), true
	}
	fmt.Fprintf(s.Err, "%s: %v\n", name, err)
	return 1, true
}

// parseFlags parses the arguments of a program that needs a number of operands.
func parseFlags(flags *pflag.FlagSet, args []string, operands int, usage string) error {
	flags.SetOutput(io.Discard)
	err := flags.Parse(args)
	if err == nil && flags.NArg() != operands {
		err = errors.New("wrong number of arguments")
	}
	if err != nil {
		return fmt.Errorf("%w; weir's built-in version supports only %s", err, usage)
	}
	return nil
}

func wget(args []string, s Streams) error {
	flags := pflag.NewFlagSet("wget", pflag.ContinueOnError)
	spider := flags.Bool("spider", false, "")
	output := flags.StringP("output-document", "O", os.DevNull, "")
	seconds := flags.Float64P("timeout", "T", 30, "")
	headers := flags.StringArray("header", nil, "")
	agent := flags.StringP("user-agent", "U", "Wget", "")
	showResponse := flags.BoolP("server-response", "S", false, "")
	insecure := flags.Bool("no-check-certificate", false, "")
	// These options have no effect. -nv is parsed as -n -v.
	for name, short := range map[string]string{"quiet": "q", "no-verbose": "n", "verbose": "v", "no-proxy": ""} {
		flags.BoolP(name, short, false, "")
	}
	flags.StringP("tries", "t", "", "")
	flags.StringP("proxy", "Y", "", "")
	const usage = "[-q] [-S] [--spider] [-O FILE] [-T SECONDS] [--header LINE] [-U AGENT] [--no-check-certificate] URL"
	if err := parseFlags(flags, args, 1, usage); err != nil {
		return err
	}
	url := flags.Arg(0)
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(*seconds*float64(time.Second)))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", *agent)
	for _, line := range *headers {
		name, value, _ := strings.Cut(line, ":")
		req.Header.Set(name, strings.TrimSpace(value))
	}
	req.Host, req.Close = req.Header.Get("Host"), true
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: *insecure}}
	resp, err := httpclient.FollowingRedirects(transport).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if *showResponse {
		fmt.Fprintf(s.Err, "  %s %s\n", resp.Proto, resp.Status)
	}
	switch {
	case resp.StatusCode >= 400:
		return fmt.Errorf("%s returned %s", req.URL.Redacted(), resp.Status)
	case *spider:
		return nil
	}
	return save(*output, resp.Body, s.Out)
}

// save copies body to a file, or to stdout if the name of the file is "-".
func save(file string, body io.Reader, stdout io.Writer) error {
	if file == "-" {
		_, err := io.Copy(stdout, body)
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, body)
	return errors.Join(err, f.Close())
}

func nc(args []string, _ Streams) error {
	const usage = "-z [-v] [-w SECONDS] HOST PORT"
	flags := pflag.NewFlagSet("nc", pflag.ContinueOnError)
	scan := flags.BoolP("zero", "z", false, "")
	seconds := flags.IntP("wait", "w", 30, "")
	flags.BoolP("verbose", "v", false, "")
	if err := parseFlags(flags, args, 2, usage); err != nil {
		return err
	}
	if !*scan {
		return errors.New("weir's built-in version supports only " + usage)
	}
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(flags.Arg(0), flags.Arg(1)),
		time.Duration(*seconds)*time.Second)
	if err != nil {
		return err
	}
	return conn.Close()
}

func grep(args []string, s Streams) error {
	flags := pflag.NewFlagSet("grep", pflag.ContinueOnError)
	quiet := flags.BoolP("quiet", "q", false, "")
	ignoreCase := flags.BoolP("ignore-case", "i", false, "")
	flags.BoolP("extended-regexp", "E", false, "")
	if err := parseFlags(flags, args, 1, "[-q] [-i] [-E] PATTERN, on standard input"); err != nil {
		return err
	}
	pattern := flags.Arg(0)
	if *ignoreCase {
		pattern = "(?i)" + pattern
	}
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	err = exitCode(1)
	lines := bufio.NewScanner(s.In)
	for lines.Buffer(nil, 16<<20); lines.Scan(); {
		if !expression.Match(lines.Bytes()) {
			continue
		}
		err = nil
		if !*quiet {
			fmt.Fprintln(s.Out, lines.Text())
		}
	}
	return errors.Join(lines.Err(), err)
}
