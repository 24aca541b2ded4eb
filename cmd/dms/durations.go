package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const day = 24 * time.Hour

var (
	leadingDays = regexp.MustCompile(`^(\d+)d(\d.*)?$`)
	errDuration = errors.New("expected a duration such as 30s, 5m, 12h or 7d")
)

// parseDuration is time.ParseDuration with optional whole days in front, as in 7d or 1d12h.
func parseDuration(text string) (time.Duration, error) {
	var days int64
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, _ = strconv.ParseInt(m[1], 10, 64) // too many digits give the maximum, which is rejected below
		text = cmp.Or(m[2], "0")
	}
	rest, err := time.ParseDuration(text)
	if err != nil || days > int64((math.MaxInt64-max(rest, 0))/day) {
		return 0, errDuration
	}
	return time.Duration(days)*day + rest, nil
}

// durationText is the inverse of parseDuration for whole seconds. It leaves out units that are zero.
func durationText(d time.Duration) (text string) {
	if d < time.Second {
		return d.String()
	}
	for i, unit := range []time.Duration{day, time.Hour, time.Minute, time.Second} {
		if d >= unit {
			text += fmt.Sprintf("%d%c", d/unit, "dhms"[i])
			d %= unit
		}
	}
	return text
}

// durationFlag adds days to a flag of type duration.
type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := parseDuration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// acceptDays makes every duration flag of a command and its subcommands accept days.
func acceptDays(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		if f.Value = (durationFlag{f.Value}); f.DefValue == "0s" {
			f.DefValue = "0" // which the help omits
		}
	})
	for _, sub := range cmd.Commands() {
		acceptDays(sub)
	}
}
