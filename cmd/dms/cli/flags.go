package cli

import (
	"encoding/csv"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The rules that the flags of all commands share.

const (
	// globalFlags is the annotation of a command that lists the flags of the root that it uses.
	globalFlags = "global flags"
	// emptyAllowed is the annotation of a flag for which "" is a value.
	emptyAllowed = "empty allowed"
)

// UsesGlobal declares which flags of the root a command uses. It rejects the others.
func UsesGlobal(cmd *cobra.Command, names ...string) *cobra.Command {
	cmd.Annotations = map[string]string{globalFlags: strings.Join(names, " ")}
	return cmd
}

// ignores reports whether a flag belongs to the root and has no effect on the command.
func ignores(cmd *cobra.Command, f *pflag.Flag) bool {
	return cmd.HasParent() && !cmd.HasSubCommands() && f == cmd.Root().PersistentFlags().Lookup(f.Name) &&
		!slices.Contains(strings.Fields(cmd.Annotations[globalFlags]), f.Name)
}

// allowEmpty exempts flags from the rule that an empty value is an error.
func allowEmpty(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		cmd.Flag(name).Annotations = map[string][]string{emptyAllowed: nil}
	}
}

// singleValue is a flag that takes one value. It reads numbers as decimal, and durations as the files do.
type singleValue struct {
	pflag.Value
	given []string
}

func (v *singleValue) Set(text string) (err error) {
	var number float64
	switch v.Type() {
	case "duration":
		d, invalid := textfile.ParseDuration(text)
		text, number, err = d.String(), float64(d), invalid
	case "int", "int64", "uint64": // the library would read 010 as eight
		n, invalid := strconv.ParseInt(text, 10, 64)
		if text, number = strconv.FormatInt(n, 10), float64(n); invalid != nil {
			err = errors.New("expected a whole number without separators")
		}
	case "float64":
		if number, err = strconv.ParseFloat(text, 64); err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			return errors.New("expected a number such as 100 or 0.5")
		}
		err = textfile.CheckNumber(text)
	}
	if err != nil {
		return err
	}
	if number < 0 {
		return errors.New("must not be negative")
	}
	v.given = append(v.given, text)
	return v.Value.Set(text)
}

func enforceFlagRules(root *cobra.Command) {
	wrapValues(root)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		cmd.Flags().Visit(func(f *pflag.Flag) {
			if err == nil {
				err = checkFlag(cmd, f)
			}
		})
		return err
	}
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		root.PersistentFlags().VisitAll(func(f *pflag.Flag) { f.Hidden = ignores(cmd, f) })
		help(cmd, args)
	})
}

func wrapValues(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if _, list := f.Value.(pflag.SliceValue); list || f.Value.Type() == "bool" {
			return
		}
		if f.Value = (&singleValue{Value: f.Value}); f.DefValue == "0s" {
			f.DefValue = "0" // which the help omits
		}
	}
	cmd.Flags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		wrapValues(sub)
	}
}

// checkFlag rejects a flag on the command line that would not have its effect.
func checkFlag(cmd *cobra.Command, f *pflag.Flag) error {
	if ignores(cmd, f) {
		return Usage(fmt.Sprintf("--%s does not apply to %q", f.Name, cmd.CommandPath()))
	}
	if !slices.Contains(strings.Fields(cmd.Annotations[globalFlags]), "profile") {
		return nil // service managers and images pass flags to the server commands, and users override them
	}
	values := []string{f.Value.String()}
	switch v := f.Value.(type) {
	case *singleValue:
		if len(slices.Compact(v.given)) > 1 {
			return Usage(fmt.Sprintf("--%s takes one value, but is given several", f.Name))
		}
	case pflag.SliceValue:
		values = v.GetSlice()
	}
	// An unset shell variable must not widen a selection, or select another profile or project.
	if _, allowed := f.Annotations[emptyAllowed]; !allowed && (len(values) == 0 || slices.Contains(values, "")) {
		return Usage(fmt.Sprintf("--%s must not be empty", f.Name))
	}
	return nil
}

// durationText is the inverse of textfile.ParseDuration for whole seconds. It leaves out units that are zero.
func durationText(d time.Duration) (text string) {
	if d < time.Second {
		return d.String()
	}
	for i, unit := range []time.Duration{textfile.Day, time.Hour, time.Minute, time.Second} {
		if d >= unit {
			text += fmt.Sprintf("%d%c", d/unit, "dhms"[i])
			d %= unit
		}
	}
	return text
}

// parsePairs reads values of the form name=value. what is the flag or argument that has them.
func parsePairs(what string, values []string) (map[string]string, error) {
	pairs := make(map[string]string, len(values))
	for _, pair := range values {
		if err := checkText(pair, false); err != nil {
			return nil, Usage(what + ": " + err.Error())
		}
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, Usage(fmt.Sprintf("%s %q must have the form name=value", what, pair))
		}
		if old, given := pairs[name]; given && old != value {
			return nil, Usage(fmt.Sprintf("%s %q is given twice", what, name))
		}
		pairs[name] = value
	}
	return pairs, nil
}

// parseAttributes reads one attribute from each value. A value that could also be a list of attributes must be in double quotes.
func parseAttributes(values []string) (map[string]any, error) {
	values = slices.Clone(values)
	for i, value := range values {
		fields, err := csv.NewReader(strings.NewReader(value)).Read()
		switch notPair := func(field string) bool { return !strings.Contains(field, "=") }; {
		case err != nil, strings.ContainsAny(value, "\r\n"), slices.ContainsFunc(fields, notPair):
		case len(fields) > 1:
			return nil, Usage(fmt.Sprintf(`--attribute %q is ambiguous: repeat the flag for several attributes, or write '"%s"' for one`,
				value, strings.ReplaceAll(value, `"`, `""`)))
		default:
			values[i] = fields[0]
		}
	}
	pairs, err := parsePairs("--attribute", values)
	attributes := make(map[string]any, len(pairs))
	for name, value := range pairs {
		attributes[name] = value
	}
	return attributes, err
}
