package main

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dms/facade/client"

	"github.com/spf13/cobra"
)

// deliveryFlags set the delivery policy of a group.
type deliveryFlags struct {
	rate               float64
	maxInFlight        int
	retryMin, retryMax time.Duration
	noRetry            bool
}

func (f *deliveryFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().Float64Var(&f.rate, "rate", 0, "deliver at most this `number` of messages a second; 0 for no limit")
	cmd.Flags().IntVar(&f.maxInFlight, "max-in-flight", 0, "keep at most this `number` of messages in flight; 0 for no limit")
	cmd.Flags().DurationVar(&f.retryMin, "retry-min", 0, "delay a message by this `duration` after its first failure, and double it after each further one (initially 1s)")
	cmd.Flags().DurationVar(&f.retryMax, "retry-max", 0, "stop doubling the retry delay at this `duration` (initially 10m)")
	cmd.Flags().BoolVar(&f.noRetry, "no-retry", false, "remove the retry delay")
}

func (f *deliveryFlags) change(cmd *cobra.Command) (c client.DeliveryChange, _ error) {
	given := cmd.Flags().Changed
	if given("rate") {
		c.Rate = &f.rate
	}
	if given("max-in-flight") {
		c.MaxInFlight = &f.maxInFlight
	}
	if f.noRetry || given("retry-min") || given("retry-max") {
		c.Retry = &client.RetryDelays{MinSeconds: int(f.retryMin / time.Second), MaxSeconds: int(f.retryMax / time.Second)}
	}
	for name, d := range map[string]time.Duration{"retry-min": f.retryMin, "retry-max": f.retryMax} {
		switch {
		case !given(name):
		case f.noRetry:
			return c, usage("--no-retry cannot be combined with --retry-min or --retry-max")
		case d < time.Second || d%time.Second != 0:
			return c, usage("--retry-min and --retry-max must be whole seconds, such as 5s or 10m")
		}
	}
	return c, nil
}

// keepRetryBound completes a change of one retry bound with the group's other one, because the API replaces both.
func keepRetryBound(c client.DeliveryChange, g client.Group) {
	if r := c.Retry; r != nil && *r != (client.RetryDelays{}) && g.Delivery != nil {
		r.MinSeconds, r.MaxSeconds = cmp.Or(r.MinSeconds, g.Delivery.Retry.MinSeconds), cmp.Or(r.MaxSeconds, g.Delivery.Retry.MaxSeconds)
	}
}

func newGroupPause() *cobra.Command {
	cmd := call("pause QUEUE GROUP", "Pause delivery to a group's consumers or target", setPaused(true), "dms group pause orders billing")
	cmd.Long = `Pause delivery to a group's consumers or target. Sends and acknowledgements continue,
and messages still expire at the end of their retention.`
	return cmd
}

func newGroupResume() *cobra.Command {
	return call("resume QUEUE GROUP", "Resume delivery to a paused group", setPaused(false), "dms group resume orders billing")
}

func setPaused(paused bool) func(*session, []string) error {
	return func(s *session, args []string) error {
		q, g, err := s.group(args[0], args[1])
		if err != nil {
			return err
		}
		if err := s.UpdateGroup(s.cmd.Context(), q, g.ID, client.Routing{Delivery: client.DeliveryChange{Paused: &paused}}); err != nil {
			return err
		}
		if !paused && g.Target != nil && g.Target.Paused {
			s.cmd.PrintErrln(`warning: the group's target is also paused; resume it with "dms group update --paused=false"`)
		}
		return nil
	}
}

// isPaused reports whether the group's delivery policy or its target is paused.
func isPaused(g client.Group) bool {
	return g.DeliveryState == "paused" || g.Target != nil && g.Target.Paused
}

// deliveryCell summarizes a group's policy, and whether the policy is holding messages back.
func deliveryCell(g client.Group) string {
	var parts []string
	if g.Target != nil && g.Target.Paused {
		parts = append(parts, "target paused")
	}
	if g.DeliveryState != "" {
		parts = append(parts, g.DeliveryState)
	}
	p := g.Delivery
	if p == nil {
		return cmp.Or(strings.Join(parts, ", "), "-")
	}
	if p.Rate > 0 {
		parts = append(parts, strconv.FormatFloat(p.Rate, 'f', -1, 64)+"/s")
	}
	if p.MaxInFlight > 0 {
		parts = append(parts, fmt.Sprintf("max %d in flight", p.MaxInFlight))
	}
	if p.Retry.MinSeconds > 0 {
		parts = append(parts, fmt.Sprintf("retry %d-%ds", p.Retry.MinSeconds, p.Retry.MaxSeconds))
	}
	return strings.Join(parts, ", ")
}
