// Package cli implements the client commands of dms, which call the API of a service. It also exports the conventions for
// arguments, flags and output that the server commands share with them.
package cli

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"
)

// Commands returns the client commands. move becomes a subcommand of "dms project".
func Commands(move *cobra.Command) []*cobra.Command {
	project := newProject()
	project.AddCommand(move)
	return []*cobra.Command{
		newLogin(), newProfile(), newStatus(), newQueue(), newGroup(), newTopic(), newPolicy(), newMessage(), newJob(), newKey(), newAlarm(), newExport(),
		newApply(), newMigrate(), newAudit(), newQuota(), newAccount(), newBench(), project, newCluster(), newNode(), newToken(), newAPI(),
	}
}

// replacedFlags completes the errors for flags that have been removed.
var replacedFlags = map[string]string{
	"unknown flag: --paused": `; use "dms group pause" and "dms group resume"`, "unknown flag: --concurrency": "; use --max-in-flight",
}

// SetUpFlags adds the global flags, the flag rules and flag completion. The root must already have all its commands.
func SetUpFlags(root *cobra.Command) {
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return Usage(err.Error() + replacedFlags[err.Error()]) })
	root.PersistentFlags().String("profile", "", `connection profile saved by "dms login"`)
	root.PersistentFlags().String("project", "", "project name or ID, instead of the profile's or DMS_PROJECT_ID")
	root.PersistentFlags().String("ca", "", "PEM `file` with additional CAs for client commands to trust")
	root.PersistentFlags().StringP("output", "o", "table", "output format of client commands: table, json or yaml")
	enforceFlagRules(root)
	completeFlags(root)
}

var ErrUsage = errors.New("usage")

// NoArgs rejects arguments with a usage error.
func NoArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case cmd.HasSubCommands():
		return Usage(fmt.Sprintf("unknown command %q", args[0]))
	}
	return Usage(fmt.Sprintf("unexpected argument %q", args[0]))
}

// Usage returns an error that matches ErrUsage, and has only the text.
func Usage(text string) error { return usageError(text) }

type usageError string

func (e usageError) Error() string { return string(e) }

func (e usageError) Is(target error) bool { return target == ErrUsage }

// Command creates a command whose arguments are declared by use: [X] is optional, and X... is repeatable.
func Command(use, short string, run func(cmd *cobra.Command, args []string) error, examples ...string) *cobra.Command {
	names := strings.Fields(use)[1:]
	least, limit := 0, len(names)
	for _, name := range names {
		if !strings.HasPrefix(name, "[") {
			least++
		}
		if strings.Contains(name, "...") {
			limit = math.MaxInt
		}
	}
	return &cobra.Command{
		Use: use, Short: short, Example: Example(examples...), RunE: run,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < least {
				return Usage("missing argument: expected " + strings.Join(names, " "))
			}
			return NoArgs(cmd, args[min(limit, len(args)):])
		},
	}
}

func Example(lines ...string) string { return "  " + strings.Join(lines, "\n  ") }

// Family puts commands about one kind of thing below a common one.
func Family(use, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: NoArgs, RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(commands...)
	return cmd
}
