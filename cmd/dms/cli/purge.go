package cli

import (
	"errors"
	"fmt"

	"dms/facade/api"

	"github.com/spf13/cobra"
)

type purgeFlags struct {
	from          source
	cause, filter string
	ids           chosenIDs
	dryRun        bool
}

func newPurge() *cobra.Command {
	var o purgeFlags
	cmd := call("purge QUEUE", "Purge messages, dead letters or a group's backlog", o.run,
		"dms queue purge orders --dry-run", "dms queue purge orders --dead --group billing",
		"dms queue purge orders --dead --id 019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f")
	cmd.Long = `Delete all messages of a queue, including delayed ones. Dead letters are purged only
with --dead, which selects those that "dms message list --dead" shows. Purging a
group's backlog does not affect other groups.`
	o.from.flags(cmd)
	causeFlag(cmd, &o.cause)
	o.ids.flag(cmd)
	cmd.Flags().StringVar(&o.filter, "filter", "", "only dead letters that match this CEL expression")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "count the messages without purging them")
	Destructive(cmd)
	return cmd
}

func (o *purgeFlags) run(s *session, args []string) error {
	if selective := o.cause != "" || o.filter != "" || len(o.ids) > 0; selective && !o.from.dead {
		return Usage("--id, --cause and --filter require --dead")
	}
	queue, g, err := o.from.resolve(s, args[0])
	if err != nil {
		return err
	}
	if prompts(s.cmd) {
		counted, err := o.purge(s, queue, g.ID, true)
		if err != nil {
			return err
		}
		if err := s.confirm("Purge %s in queue %q (%s)", o.describe(), args[0], Counted(counted.Messages, "message")); err != nil {
			return err
		}
	}
	missing, err := o.ids.unmatched(func(one chosenIDs) (int64, error) {
		single := *o
		single.ids = one
		counted, err := single.purge(s, queue, g.ID, true)
		return counted.Messages, err
	})
	if err != nil {
		return err
	}
	purged, err := o.purge(s, queue, g.ID, o.dryRun)
	n := purged.Messages
	if err != nil {
		return fmt.Errorf("after %s: %w", Counted(n, "message"), err)
	}
	summary := "purged " + Counted(n, "message")
	if o.dryRun {
		summary = Counted(n, "message") + " would be purged"
	}
	result := map[string]int64{"messages": n}
	if purged.InFlight > 0 {
		result["in_flight"] = purged.InFlight
		summary += fmt.Sprintf(" (%d skipped: in flight, or behind one in flight with the same FIFO key)", purged.InFlight)
	}
	return errors.Join(s.Show(result, [][]string{{summary}}), o.ids.check(n, missing))
}

func (o *purgeFlags) describe() string {
	what := map[string]string{
		"queue": "all messages", "delayed": "the delayed messages", "dead_letters": "the dead letters", "backlog": "the backlog",
	}[o.from.name()]
	if o.from.group != "" {
		what += fmt.Sprintf(" of group %q", o.from.group)
	}
	if len(o.ids) > 0 {
		what += " with " + Counted(len(o.ids), "given ID")
	}
	if o.cause != "" {
		what += fmt.Sprintf(" with cause %q", o.cause)
	}
	if o.filter != "" {
		what += fmt.Sprintf(" that match %q", o.filter)
	}
	return what
}

// purge returns the number of messages, also of those that it has purged before an error.
func (o *purgeFlags) purge(s *session, queue, group string, dryRun bool) (total api.Purged, _ error) {
	sources := []string{o.from.name()}
	if o.from == (source{}) {
		sources = []string{"delayed", "queue"} // in this order, so that none escapes by becoming due
	}
	for _, name := range sources {
		purged, err := s.Purge(s.cmd.Context(), queue, api.Purge{
			Source: name, Group: group, IDs: o.ids.field(), Cause: selector(o.cause), Filter: selector(o.filter), Numbering: numbering(o.filter), DryRun: dryRun,
		})
		if err != nil {
			return total, err
		}
		total.Messages += purged.Messages
		total.InFlight += purged.InFlight
	}
	return total, nil
}
