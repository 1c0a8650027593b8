package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newWeight() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "weight SERVICE [SERVER] WEIGHT|default",
		Short: "Override the weight of a server or service",
		Long: `Override the configured weight of a server or service, or restore it with "default". A server's
weight takes precedence over its service's weight. With weight 0, a server receives no new traffic.
If only one service has the server, its address alone is enough. For a weighted service, SERVER is
the name of a nested service.

For a single server, WEIGHT can be a percentage of the service's traffic. The other servers share
the rest.

With --step, the percentage rises gradually, as a canary deployment. weir restores the previous
weight if the server goes down or a condition of --while fails. Conditions set limits for errors,
p50, p90 and p99, measured on this node since the last step. The command prints the steps, and fails
if the weight is rolled back. If you interrupt the command, the steps continue. For a new release on
10.0.0.9:

  weir weight shop 10.0.0.9:8080 100% --step 5% --every 1m --while 'errors<1%,p99<300ms'

` + overrideHelp,
		Example: `  weir weight orders 10.0.0.1:5432 5
  weir weight orders 10.0.0.1:5432 default
  weir weight shop 10.0.0.9:8080 5%
  weir weight shop shop-v2 5%`,
		Args: argCount(2, 3),
	}
	addTargetFlags(cmd)
	flags := cmd.Flags()
	flags.String("step", "", "`percentage` that each step adds, such as 5%")
	flags.Duration("every", time.Minute, "`time` between steps")
	flags.String("while", "", "comma-separated `conditions` that each step must meet, such as errors<1%")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		last := len(args) - 1
		if _, _, err := parseWeight(cmd, target{server: args[last-1]}, args[last]); err != nil {
			return usage(cmd, err) // before weir is contacted
		}
		targets, err := findTargets(cmd, args[:last])
		if err != nil {
			return err
		}
		for _, t := range targets {
			o, done, err := parseWeight(cmd, t, args[last])
			switch {
			case err != nil:
				return usage(cmd, err)
			case o.Share > 0 && len(targets) > 1:
				return usage(cmd, errors.New("a percentage applies to one server: name its service and address"))
			case o.Steps != nil:
				return runCanary(cmd, t, o, done)
			}
			if err := applyOverride(cmd, t, o, done); err != nil {
				return err
			}
		}
		return nil
	}
	return cmd
}

// parseWeight returns the override for the argument WEIGHT and the flags, and the text to print when it is applied.
func parseWeight(cmd *cobra.Command, t target, weight string) (o admin.Order, done string, err error) {
	if strings.HasSuffix(weight, "%") {
		return parseShare(cmd, t, weight)
	}
	n, err := strconv.Atoi(weight)
	switch {
	case cmd.Flags().Changed("step") || cmd.Flags().Changed("while"):
		return o, "", errors.New("--step and --while need a percentage as the weight")
	case weight == "default":
		return admin.Order{ResetWeight: true}, "restored the configured weight of " + t.String(), nil
	case err != nil || n < 0:
		return o, "", fmt.Errorf(`weight %q must be a number from 0, a percentage, or "default"`, weight)
	}
	return admin.Order{Weight: &n}, fmt.Sprintf("weight of %s is %d", t, n), nil
}

// parseShare is parseWeight for a percentage.
func parseShare(cmd *cobra.Command, t target, share string) (o admin.Order, done string, err error) {
	step, while := flagValue(cmd, "step"), flagValue(cmd, "while")
	every, _ := cmd.Flags().GetDuration("every") // fails only for an unknown flag
	o.Share, err = parsePercentage(share)
	by, stepErr := parsePercentage(step)
	switch {
	case err != nil:
		return o, "", err
	case t.server == "":
		return o, "", errors.New("a percentage applies to one server: name it")
	case step == "" && while != "":
		return o, "", errors.New("--while needs --step")
	case step == "":
		return o, fmt.Sprintf("%s gets %s of the traffic", t, share), nil
	case stepErr != nil:
		return o, "", fmt.Errorf("--step: %w", stepErr)
	case every < time.Second:
		return o, "", errors.New("--every must be at least 1s")
	}
	o.Steps = &admin.Steps{By: by, Every: every.Seconds(), While: while}
	return o, fmt.Sprintf("%s gets up to %s of the traffic, %s more every %v", t, share, step, every), nil
}

// parsePercentage parses text such as 5%.
func parsePercentage(text string) (float64, error) {
	number, found := strings.CutSuffix(text, "%")
	n, err := strconv.ParseFloat(number, 64)
	if err != nil || !found || !(n > 0 && n <= 100) {
		return 0, fmt.Errorf("%q is not a percentage above 0%% and up to 100%%", text)
	}
	return n, nil
}

// canaryPoll is the time between requests for the events of a canary.
const canaryPoll = 500 * time.Millisecond

// runCanary applies an override with steps, and prints its events until the last step. It returns an error if the
// canary is rolled back.
func runCanary(cmd *cobra.Command, t target, o admin.Order, done string) error {
	var last uint64 // ID of the latest event seen
	newEvents := func(c *admin.Client, ctx context.Context) ([]admin.Event, error) {
		events, err := c.Events(ctx, admin.HistoryFilter{Service: t.service, Backend: t.server, Kind: "order"})
		if err == nil && last > 0 && (len(events) == 0 || events[0].ID < last) {
			return nil, errors.New("weir was restarted or upgraded, so the weight stays as it is " +
				"(see weir overrides); run the same command to continue")
		}
		if events = slices.DeleteFunc(events, func(e admin.Event) bool { return e.ID <= last }); len(events) > 0 {
			last = events[0].ID
		}
		return events, err
	}
	_, err := fetch(cmd, newEvents) // skips the events so far
	if err == nil {
		err = applyOverride(cmd, t, o, done)
	}
	for err == nil {
		var events []admin.Event
		events, err = fetch(cmd, newEvents)
		for _, event := range slices.Backward(events) {
			if strings.HasPrefix(event.Text, admin.StepsFailed) {
				return errors.New(event.Description())
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%s %s\n", event.Time.Local().Format(time.TimeOnly), event.Text)
			if strings.HasPrefix(event.Text, admin.StepsDone) {
				return nil
			}
		}
		time.Sleep(canaryPoll)
	}
	return err
}
