package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/cmd/dms/cli"
	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/tenancy"

	"github.com/spf13/cobra"
)

// selectProjects returns the projects that --project names, or else the one that has the queue of --queue, or else all.
func (o *restoreOptions) selectProjects(ctx context.Context, store backupstore.Store, index *backup.Index) ([]*backup.Project, error) {
	if as := strings.TrimSpace(o.as); as != "" {
		if _, err := tenancy.ParseProjectID(as); err != nil {
			return nil, cli.Usage(fmt.Sprintf("invalid project ID %q: expected 32 lower-case hexadecimal digits", as))
		}
	}
	selected, err := namedProjects(index, o.projects)
	if err != nil {
		return nil, err
	}
	if o.as == "" && o.queue == "" {
		return selected, nil
	}
	// A missing project could be the one that is meant.
	if len(o.projects) == 0 && len(index.Missing) > 0 {
		return nil, cli.Usage("the backup is incomplete, so --as and --queue require --project")
	}
	if len(o.projects) == 0 && len(selected) > 1 && o.queue != "" {
		return projectOfQueue(ctx, store, selected, o.queue)
	}
	if len(selected) != 1 {
		return nil, cli.Usage("--as and --queue require exactly one --project")
	}
	return selected, nil
}

// namedProjects returns the projects with these names or IDs, or all if there are no names.
func namedProjects(index *backup.Index, names []string) ([]*backup.Project, error) {
	var wanted []tenancy.ProjectID
	for _, name := range names {
		id, err := projectInBackup(index, name)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(index.Missing, func(m backup.MissingProject) bool { return m.ID == id }); i >= 0 {
			return nil, fmt.Errorf("the backup is incomplete and lacks %s", index.Missing[i])
		}
		wanted = append(wanted, id)
	}
	if len(wanted) == 0 {
		return index.Projects, nil
	}
	return slices.DeleteFunc(slices.Concat(index.Projects, index.Deleted), func(p *backup.Project) bool { return !slices.Contains(wanted, p.ID) }), nil
}

// projectInBackup finds a project, also a missing one, by its ID or else its name.
func projectInBackup(index *backup.Index, name string) (tenancy.ProjectID, error) {
	all := make(projectNames)
	for _, p := range index.Missing {
		all[p.ID] = p.Name
	}
	for _, p := range index.Projects {
		all[p.ID] = p.Name
	}
	inUse := slices.Contains(slices.Collect(maps.Values(all)), name)
	for _, p := range index.Deleted {
		if !inUse { // a new project can have the name of a deleted one
			all[p.ID] = p.Name
		}
	}
	return all.find(name, "the backup", "use --list")
}

func projectOfQueue(ctx context.Context, store backupstore.Store, all []*backup.Project, queue string) (found []*backup.Project, _ error) {
	var tags []string
	for _, p := range all {
		summary, err := backup.Summarize(ctx, store, p)
		if err != nil {
			return nil, fmt.Errorf("%w; select a project with --project", err)
		}
		if _, has := summary.Queues[queue]; has {
			found, tags = append(found, p), append(tags, fmt.Sprintf("%s (%q)", p.ID, p.Name))
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("the backup has no queue %q; use --list with --project to see its queues", queue)
	case 1:
		return found, nil
	}
	return nil, cli.Usage(fmt.Sprintf("%d projects have a queue %q; select one with --project: %s", len(found), queue, strings.Join(tags, ", ")))
}

// maxListedQueues is how many queues of a project are listed without --project.
const maxListedQueues = 5

// listBackup prints the selected projects with their queues. A project whose queues cannot be read does not hide the others.
func (o *restoreOptions) listBackup(cmd *cobra.Command, store backupstore.Store, index *backup.Index) error {
	projects, err := namedProjects(index, o.projects)
	if err != nil {
		return err
	}
	var text strings.Builder
	var failed []error
	fmt.Fprintf(&text, "taken by dms %s, as of %s\n", cli.Plain(index.Version), index.AsOf().Format(time.RFC3339))
	if index.Key != nil {
		fmt.Fprintf(&text, "encrypted with the keys of cluster %s\n", cli.Plain(index.Key.Cluster))
	} else {
		fmt.Fprintln(&text, "not encrypted")
	}
	for _, p := range projects {
		var messages, bytes uint64
		for _, s := range p.Streams {
			messages += s.Messages
			bytes += s.Bytes
		}
		fmt.Fprintf(&text, "%s  %8.1f MB  %17s  %s  %s\n", p.ID, float64(bytes)/1e6, cli.Counted(messages, "record"), p.AsOf().Format(time.RFC3339), cli.Plain(p.Name))
		if p.Moved {
			fmt.Fprintln(&text, "  left by a move: another cluster may have a newer copy")
		}
		summary, err := backup.Summarize(cmd.Context(), store, p)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		named := len(o.projects) > 0 || len(summary.Queues) <= maxListedQueues
		if !named {
			fmt.Fprintf(&text, "  queues and topics: %d; list them with --project\n", len(summary.Queues))
		}
		for _, name := range summary.QueueNames() {
			if named {
				fmt.Fprintf(&text, "  queue %s\n", cli.Plain(name))
			}
			for _, effect := range cli.PolicyEffects(summary.Policies[name]) {
				fmt.Fprintf(&text, "    policy of %s: %s\n", cli.Plain(name), cli.Plain(effect))
			}
		}
		for _, id := range summary.SealingKeys {
			fmt.Fprintf(&text, "  needs sealing key %d\n", id)
		}
	}
	for _, p := range index.Deleted {
		fmt.Fprintf(&text, "deleted, and restored only with --project: %s  %s\n", p.ID, cli.Plain(p.Name))
	}
	if incomplete := index.CheckComplete(); incomplete != nil {
		fmt.Fprintln(&text, incomplete)
	}
	_, err = fmt.Fprint(cmd.OutOrStdout(), text.String())
	return errors.Join(append(failed, err)...)
}
