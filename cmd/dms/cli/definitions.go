package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dms/facade/definitions"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

func newExport() *cobra.Command {
	cmd := call("export", "Print the project's queues, topics, groups and alarms as a definitions file", func(s *session, _ []string) error {
		var file json.RawMessage
		if err := s.Call(s.cmd.Context(), http.MethodGet, "/definitions", nil, &file); err != nil {
			return err
		}
		var notes struct{ Omitted []string }
		if err := json.Unmarshal(file, &notes); err != nil {
			return err
		}
		for _, note := range notes.Omitted {
			s.cmd.PrintErrln("not exported:", Plain(note))
		}
		return s.showDetails(file)
	}, "dms export > definitions.yaml", "dms export -o json")
	cmd.Long = `Print the project's definitions for "dms apply", as YAML unless --output is json.
Messages, access keys and webhook secrets are not included. URLs are, with any token
in them, so review the file before you commit it.`
	return cmd
}

// ErrDrift is the result of "dms apply --check" for a project that does not match the file.
var ErrDrift = errors.New("the project differs from the file")

// driftOf names the objects and fields that count as drift.
func driftOf(result definitions.Result) (all []string) {
	for _, c := range result.Changes {
		if c.Action != definitions.Unchanged {
			all = append(all, c.Kind+" "+c.Name)
		}
	}
	for _, e := range result.Extra {
		if e.Drift {
			all = append(all, strings.TrimSpace(e.Kind+" "+e.Name+" "+e.Field)+" (not in the file)")
		}
	}
	return all
}

func driftError(drift []string) error {
	const named = 5
	if more := len(drift) - named; more > 0 {
		drift = append(drift[:named], fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("%w: %s", ErrDrift, strings.Join(drift, ", "))
}

func newApply() *cobra.Command {
	var o definitions.Options
	var check, prune bool
	cmd := call("apply FILE", "Create and update queues, topics, groups and alarms from a definitions file", func(s *session, args []string) error {
		if o.DeleteMessages && !prune {
			return Usage("--delete-messages requires --prune")
		}
		file, err := resolveDefinitions(s.cmd, args[0], check)
		if err != nil {
			return err
		}
		if o.DryRun, o.Check = o.DryRun || check, check; prune {
			o.Prune = "plan"
		}
		if prune && !o.DryRun {
			return s.prune(file, o)
		}
		result, err := s.apply(file, o)
		if err == nil {
			err = s.showApplied(result)
		}
		switch {
		case err != nil:
			return err
		case check && len(driftOf(result)) > 0:
			return driftError(driftOf(result))
		case result.DryRun:
			s.cmd.PrintErrln("dry run: nothing was changed")
		}
		return notApplied(result)
	}, "dms apply definitions.yaml --dry-run", "dms apply definitions.yaml --prune", "dms export --profile staging | dms apply -")
	cmd.Long = `Validate a YAML or JSON file (- for standard input), then create and update its objects.
The plan also lists the objects and fields that exist but are not in the file. They
stay without --prune. Repeating the command is safe.

--prune removes only what belongs to the file's "owner": the objects that it has created
or adopted. It shows the plan and asks first; without a terminal it needs --yes.

A setting that is immutable or could delete messages is not applied. Its object is
listed as "differs", and the exit status is 1.

--check needs neither the file's secrets nor more than the viewer role.`
	f := cmd.Flags()
	f.BoolVar(&o.DryRun, "dry-run", false, "validate the file and show the changes without applying them")
	f.BoolVar(&check, "check", false, "like --dry-run, but exit with 3 if the project differs from the file")
	f.BoolVar(&prune, "prune", false, "delete the owner's objects and reset its fields that are not in the file")
	f.BoolVar(&o.DeleteMessages, "delete-messages", false, "let --prune delete the objects for which the plan shows messages")
	f.StringVar(&o.Adopt, "adopt", "", "take over the file's existing objects that have no owner, or with --adopt=`OWNER` that owner")
	f.Lookup("adopt").NoOptDefVal = definitions.NoOwner
	Destructive(cmd)
	return cmd
}

// prune shows the plan, asks for its confirmations, and applies exactly its removals.
func (s *session) prune(file []byte, o definitions.Options) error {
	plan, err := s.apply(file, definitions.Options{DryRun: true, Prune: o.Prune, Adopt: o.Adopt})
	if err != nil {
		return err
	}
	o.Prune, plan.Prune, plan.DryRun = plan.Prune, "", false
	if err := s.showApplied(plan); err != nil {
		return err
	}
	actions, holders := make(map[string]int), 0
	for _, e := range plan.Extra {
		actions[e.Action]++
		holders += int(min(e.Messages, 1))
	}
	yes, _ := s.cmd.Flags().GetBool("yes")
	asks := !yes && isTerminal(s.cmd.InOrStdin()) && isTerminal(s.cmd.ErrOrStderr())
	removals := fmt.Sprintf("%s and reset %s", Counted(actions[definitions.Delete], "object"), Counted(actions[definitions.Reset], "field"))
	switch {
	case actions[definitions.Keep] == len(plan.Extra):
	case holders > 0 && !o.DeleteMessages && !asks:
		return fmt.Errorf("nothing was changed: pruning would lose the messages of %s; add --delete-messages to confirm", Counted(holders, "object"))
	case !yes && !asks:
		return fmt.Errorf("nothing was changed: add --yes to delete %s", removals)
	default:
		err = s.confirm("Delete %s", removals)
	}
	if err == nil && holders > 0 && !o.DeleteMessages {
		o.DeleteMessages, err = true, Confirm(s.cmd, fmt.Sprintf("Delete the messages of %s for good, with any that arrive there meanwhile", Counted(holders, "object")))
	}
	if err == nil {
		plan, err = s.apply(file, o)
	}
	if err != nil {
		return err
	}
	s.cmd.PrintErrln("the plan was applied")
	return notApplied(plan)
}

// ResolveDefinitions reads a definitions file with its variables and secrets. Their paths are relative to the file.
func ResolveDefinitions(cmd *cobra.Command, path string) ([]byte, error) {
	return resolveDefinitions(cmd, path, false)
}

func resolveDefinitions(cmd *cobra.Command, path string, optionalSecrets bool) ([]byte, error) {
	file, err := ReadDefinitions(cmd, path)
	if err != nil {
		return nil, err
	}
	return definitions.Resolve(cmd.Context(), file, optionalSecrets, func(v definitions.Variable) (string, error) {
		if v.File == "" {
			if value := textfile.Trim(os.Getenv(v.Name)); value != "" {
				return value, nil
			}
			return "", errors.New("the environment variable is not set, or empty")
		}
		if !filepath.IsAbs(v.File) {
			v.File = filepath.Join(filepath.Dir(path), v.File)
		}
		return interruptible(cmd.Context(), func() (string, error) { return readValue(v.File, nil) })
	})
}

// ReadDefinitions reads a definitions file, or standard input for "-".
func ReadDefinitions(cmd *cobra.Command, path string) ([]byte, error) {
	text, err := interruptible(cmd.Context(), func() (string, error) { return readFile(path, cmd.InOrStdin()) })
	if errors.Is(err, errInputTooLarge) {
		err = errors.New("larger than 1 MiB; split it into several files")
	}
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", path, err)
	}
	return []byte(text), nil
}

// apply repeats the request until the service has finished. The first response lists all changes.
func (s *session) apply(file []byte, o definitions.Options) (definitions.Result, error) {
	if o.Check { // a server up to 0.8.0 has only the dry run
		if result, err := s.CheckDefinitions(s.cmd.Context(), file, o); !hasStatus(err, http.StatusNotFound) {
			return result, err
		}
	}
	status := newProgress(s.cmd)
	defer status.clear()
	first, err := s.ApplyDefinitions(s.cmd.Context(), file, o)
	for last := first; err == nil && last.Remaining > 0; {
		status.update("%s remaining", Counted(last.Remaining, "object"))
		o.Prune = last.Prune
		if last, err = s.ApplyDefinitions(s.cmd.Context(), file, o); err != nil {
			err = fmt.Errorf("the file is partly applied: %w", err)
		}
	}
	first.Remaining = 0
	return first, err
}

// maxKept limits the rows of a table for what pruning keeps, which can be most of a shared project.
const maxKept = 30

func (s *session) showApplied(result definitions.Result) error {
	table := [][]string{{"KIND", "NAME", "ACTION", "DETAILS"}}
	for _, c := range result.Changes {
		table = append(table, []string{c.Kind, c.Name, c.Action, strings.Join(c.Details, "; ")})
	}
	extra, others := splitOtherOwners(result.Extra)
	if len(extra) > 0 {
		table = append(table, nil, []string{"NOT IN THE FILE", "NAME", "WITH --prune", "DETAILS"})
	}
	kept := 0
	for _, e := range extra {
		details := []string{e.Field, e.Value, e.Reason}
		if e.Messages > 0 {
			details[2] = "loses " + map[string]string{definitions.Reset: "up to "}[e.Action] + Counted(e.Messages, "message")
		}
		if e.Action == definitions.Keep {
			if kept++; kept > maxKept {
				continue
			}
		}
		table = append(table, []string{e.Kind, e.Name, e.Action, strings.Join(slices.DeleteFunc(details, func(d string) bool { return d == "" }), ": ")})
	}
	if kept > maxKept {
		table = append(table, []string{fmt.Sprintf("and %d more to keep; --output json lists them", kept-maxKept)})
	}
	if others != "" {
		table = append(table, nil, []string{others})
	}
	err := s.Show(result, table)
	s.printWarnings(result.Warnings)
	return err
}

// maxOwners limits the owners that a summary names.
const maxOwners = 5

// splitOtherOwners returns the extras without the objects of other files, and a line that sums those up, or "".
func splitOtherOwners(all []*definitions.Extra) (rest []*definitions.Extra, summary string) {
	counts := make(map[string]int)
	for _, e := range all {
		if e.Owner == "" || e.Field != "" || e.Drift {
			rest = append(rest, e)
		} else {
			counts[e.Owner]++
		}
	}
	if len(counts) == 0 {
		return rest, ""
	}
	var owners []string
	for _, owner := range slices.Sorted(maps.Keys(counts)) {
		owners = append(owners, fmt.Sprintf("%s: %d", owner, counts[owner]))
	}
	if len(owners) > maxOwners {
		owners = append(owners[:maxOwners], fmt.Sprintf("and %d more", len(owners)-maxOwners))
	}
	return rest, fmt.Sprintf("kept: %s of other owners (%s)", Counted(len(all)-len(rest), "object"), strings.Join(owners, ", "))
}

func notApplied(result definitions.Result) error {
	if n := len(slices.DeleteFunc(result.Changes, func(c definitions.Change) bool { return c.Action != definitions.Differs })); n > 0 {
		return fmt.Errorf("some settings of %s cannot be applied", Counted(n, "object"))
	}
	return nil
}
