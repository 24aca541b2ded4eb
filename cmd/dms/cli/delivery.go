package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

type deliveryFlags struct {
	rate               float64
	maxInFlight        int
	retryMin, retryMax time.Duration
	noRetry            bool
}

func (f *deliveryFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().Float64Var(&f.rate, "rate", 0, "deliver at most this `number` of messages a second; 0 for no limit")
	cmd.Flags().IntVar(&f.maxInFlight, "max-in-flight", 0, "keep at most this `number` of messages in flight; 0 for no limit, or 4 for a URL")
	cmd.Flags().DurationVar(&f.retryMin, "retry-min", 0, "delay a message by this `duration` after its first failure, and double it after each further one (initially 1s)")
	cmd.Flags().DurationVar(&f.retryMax, "retry-max", 0, "stop doubling the retry delay at this `duration` (initially 10m)")
	cmd.Flags().BoolVar(&f.noRetry, "no-retry", false, "remove the retry delay")
}

func (f *deliveryFlags) change(cmd *cobra.Command) (c api.DeliveryChange, _ error) {
	given := cmd.Flags().Changed
	if given("rate") {
		c.Rate = api.Set(f.rate)
	}
	if given("max-in-flight") {
		c.MaxInFlight = api.Set(f.maxInFlight)
	}
	if c.Retry.Given = f.noRetry; given("retry-min") || given("retry-max") {
		c.Retry = api.Set(api.Retry{MinSeconds: api.UnlessZero(int(f.retryMin / time.Second)), MaxSeconds: api.UnlessZero(int(f.retryMax / time.Second))})
	}
	for name, d := range map[string]time.Duration{"retry-min": f.retryMin, "retry-max": f.retryMax} {
		switch {
		case !given(name):
		case f.noRetry:
			return c, Usage("--no-retry cannot be combined with --retry-min or --retry-max")
		case d < time.Second || d%time.Second != 0:
			return c, Usage("--retry-min and --retry-max must be whole seconds, such as 5s or 10m")
		}
	}
	return c, nil
}

// keepRetryBound completes a change of one retry bound with the group's other one, because the API replaces both.
func keepRetryBound(c api.DeliveryChange, g api.Group) {
	if r, old := c.Retry.Value, api.Value(g.Delivery).Retry; r != nil && old != nil {
		r.MinSeconds, r.MaxSeconds = cmp.Or(r.MinSeconds, old.MinSeconds), cmp.Or(r.MaxSeconds, old.MaxSeconds)
	}
}

func newGroupPause() *cobra.Command {
	cmd := call("pause QUEUE GROUP", "Pause delivery to a group's consumers or target", setPaused(true), "dms group pause orders billing")
	cmd.Long = `Pause delivery to a group's consumers or target. Sends and acknowledgements continue,
and messages still expire at the end of their retention.`
	return cmd
}

func newGroupResume() *cobra.Command {
	cmd := call("resume QUEUE GROUP", "Resume delivery to a paused group", setPaused(false), "dms group resume orders billing")
	cmd.Long = `Resume delivery to a paused group, also one that a restore has paused. Only an operator
can end the freeze or hold of a project.`
	return cmd
}

func setPaused(paused bool) func(*session, []string) error {
	return onGroup(func(s *session, q string, g api.Group, _ []string) error {
		change := api.GroupChange{Delivery: api.Set(api.DeliveryChange{Paused: api.Set(paused)})}
		if err := s.UpdateGroup(s.cmd.Context(), q, g.ID, change); err != nil {
			return err
		}
		if !paused && g.Target != nil && g.Target.Host != "" && s.isHeld() {
			s.cmd.PrintErrln(`warning: the project is held, so the target sends nothing until an operator runs "dms project activate"`)
		}
		return nil
	})
}

// isHeld reports false if the request fails.
func (s *session) isHeld() bool {
	var state api.ProjectState
	return s.Call(s.cmd.Context(), http.MethodGet, "/state", nil, &state) == nil && state.Held
}

// deliveryCell says whether a group is paused or throttled, and lists the limits that are set.
func deliveryCell(g api.Group) string {
	var parts []string
	if g.DeliveryState != "" {
		parts = append(parts, g.DeliveryState)
	}
	for _, l := range limitsOf(g) {
		switch l.source {
		case "default":
		case "delivery":
			parts = append(parts, l.text)
		default:
			parts = append(parts, l.String())
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "-")
}

// deliveryLimit is a limit that applies to a group, and its source in the words of the API.
type deliveryLimit struct{ text, source string }

var sourceNames = map[string]string{
	"delivery": "delivery policy", "target": "target setting", "subscription": "subscription's SNS DeliveryPolicy", "topic": "topic's SNS DeliveryPolicy",
}

func (l deliveryLimit) String() string {
	return l.text + " (" + cmp.Or(sourceNames[l.source], l.source) + ")"
}

// limitsOf returns the effective settings of an HTTP target, and the delivery policy of any other group.
func limitsOf(g api.Group) (all []deliveryLimit) {
	var e api.EffectiveSettings
	if g.Target != nil && g.Target.Effective != nil {
		e = *g.Target.Effective
	} else if p := g.Delivery; p != nil {
		e.Rate.Value, e.MaxInFlight.Value, e.Retry.Retry = p.Rate, float64(p.MaxInFlight), api.Value(p.Retry)
		e.Rate.Source, e.MaxInFlight.Source, e.Retry.Source = "delivery", "delivery", "delivery"
	}
	if e.Rate.Value > 0 {
		all = append(all, deliveryLimit{strconv.FormatFloat(e.Rate.Value, 'f', -1, 64) + "/s", e.Rate.Source})
	}
	if e.MaxInFlight.Value > 0 {
		all = append(all, deliveryLimit{fmt.Sprintf("max %.0f in flight", e.MaxInFlight.Value), e.MaxInFlight.Source})
	}
	if e.Retry.MinSeconds != nil {
		all = append(all, deliveryLimit{fmt.Sprintf("retry %d-%ds", *e.Retry.MinSeconds, api.Value(e.Retry.MaxSeconds)), e.Retry.Source})
	}
	if e.MaxAttempts.Value > 0 {
		all = append(all, deliveryLimit{Counted(int(e.MaxAttempts.Value), "attempt"), e.MaxAttempts.Source})
	}
	return all
}
