package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/cmd/dms/cli"
	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/facade/service/sqsqueue"
	"dms/mapping/policy"
	"dms/tenancy"

	"github.com/spf13/cobra"
)

type restoreOptions struct {
	to                      reached
	from, as, queue, rename string
	backupKeys              string
	projects                []string
	hold                    bool
	list, verify            bool
}

func newRestore() *cobra.Command {
	var o restoreOptions
	cmd := &cobra.Command{
		Use:   "restore --from LOCATION",
		Short: "Restore projects or one queue from a backup, or verify a backup",
		Long: `Restore projects from a backup into a running service. Checksums are verified before
anything changes. The command then names the access keys, alarms and HTTP targets that
will not work in this cluster, and the hosts that the projects will call. If there are any,
it asks for confirmation on a terminal. --verify with --config or --url prints the same
report, and restores nothing.

A project is restored only if it does not exist or has no queues, and it is unavailable
until the restore completes. Run the command again after an interruption. An existing
project keeps its access keys, alarms, limits and audit trail; a project that a new cluster
has only just created gets those of the backup. If the data fits on the disks but the old
quota does not, the quota is lowered.

With --queue, one queue is added to a project that stays in use, with its consumer groups,
dead letters and delayed messages. The queue and its groups keep their names and get new IDs.
--project is needed only if several projects in the backup have a queue with that name.

An encrypted backup needs the keys of the cluster that it was taken from. If the target
cluster has other keys, add --backup-keys. --list and --verify also work without keys; with
them, --verify also authenticates and decrypts the data.

See "dms backup --help" for S3 settings.`,
		Example: `  # Verify a backup; this needs no running service
  dms restore --from /backups/monday --verify

  # Restore all projects
  dms restore --config /etc/dms/dms.yaml --from s3://backups/dms/monday

  # Rehearse a restore in a scratch cluster, without calling any endpoint
  dms restore --url https://scratch.example.com --keys ./keys --from /backups/monday --hold

  # Restore a deleted queue
  dms restore --config /etc/dms/dms.yaml --from /backups/monday --project shop --queue orders`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	o.to.flags(cmd)
	cmd.Flags().StringVar(&o.from, "from", "", "location of the backup: a directory or s3://bucket/prefix")
	cmd.Flags().StringVar(&o.backupKeys, "backup-keys", "", "directory with the keys that encrypted the backup (default: the keys of the target cluster)")
	cmd.Flags().StringSliceVar(&o.projects, "project", nil, "name or ID of a project in the backup; repeatable (default: all projects)")
	cmd.Flags().StringVar(&o.as, "as", "", "restore one project under this ID, without its access keys, alarms and audit trail")
	cmd.Flags().StringVar(&o.queue, "queue", "", "restore only the queue with this name, into a live project")
	cmd.Flags().StringVar(&o.rename, "rename", "", "new name for the queue selected with --queue")
	cmd.Flags().BoolVar(&o.hold, "hold", false, `call no HTTP target, SNS subscription or alarm webhook until "dms project activate"`)
	cmd.Flags().BoolVar(&o.list, "list", false, "list the projects, queues and required sealing keys of the backup; restore nothing")
	cmd.Flags().BoolVar(&o.verify, "verify", false, "verify the checksums of the backup; restore nothing")
	cli.Destructive(cmd)
	return cmd
}

func (o *restoreOptions) run(cmd *cobra.Command) error {
	if o.queue == "" && (o.rename != "" || cmd.Flags().Changed("queue")) {
		return cli.Usage("specify the name of a queue with --queue")
	}
	if o.hold && o.queue != "" {
		return cli.Usage("--hold applies to whole projects; the targets of a queue restored with --queue are always paused")
	}
	if o.from == "" {
		return cli.Usage("specify the backup with --from")
	}
	store, err := backupstore.Open(o.from, trustedCAs(o.to.CertFile))
	if err != nil {
		return cli.Usage("--from: " + err.Error())
	}
	index, key, err := o.open(cmd, store)
	if err != nil {
		return err
	}
	if o.list {
		if err := o.listBackup(cmd, store, index); err != nil || !o.verify {
			return err
		}
	}
	projects, err := o.selectProjects(cmd.Context(), store, index)
	if err != nil {
		return err
	}
	if incomplete := index.CheckComplete(); incomplete != nil && !o.list {
		defer cmd.PrintErrf("warning: %v\n", incomplete) // last, so that progress lines do not hide it
	}
	if err := index.CheckManifests(); err != nil && o.verify && len(o.projects) == 0 {
		return err
	}
	if o.verify {
		sealed := index.Key != nil && key == nil
		verified, err := o.verifyAll(cmd, store, projects, sealed)
		if err != nil {
			return err
		}
		if sealed {
			cmd.PrintErrln("the backup is encrypted; add --keys to check that your keys decrypt it")
		} else {
			if index.Key != nil {
				cmd.PrintErrln("your keys decrypt the backup")
			}
			o.previewVerified(cmd, projects, verified)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "Verified %s: all checksums of the selected data match\n", store)
		return err
	}
	client, err := o.to.client(cmd)
	if err != nil {
		return err
	}
	client.Hold = o.hold
	if index.Key == nil {
		cmd.PrintErrln("the backup is not encrypted, so the keys cannot confirm that it is authentic")
	}
	verified, err := o.verifyAll(cmd, store, projects, false)
	if backup.IsCorrupt(err) {
		return fmt.Errorf("%w\nnothing was changed; use --project or --queue to restore the intact parts", err)
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	rejected, request := o.previewAll(cmd, client, projects, verified)
	if i := slices.IndexFunc(rejected, isUnresponsive); i >= 0 {
		return fmt.Errorf("%w\nnothing was changed", rejected[i])
	}
	if request != "" {
		if err := cli.Confirm(cmd, request); err != nil {
			return err
		}
	}
	switch {
	case o.queue == "":
		return o.restoreProjects(cmd, client, projects, verified, rejected)
	case rejected[0] != nil:
		return rejected[0]
	}
	return o.restoreQueue(cmd, client, verified[0], o.target(projects[0]))
}

// open reads the index. The key is nil if the flags name no keys.
func (o *restoreOptions) open(cmd *cobra.Command, store backupstore.Store) (_ *backup.Index, key *backup.Key, err error) {
	dir := o.backupKeys
	if dir == "" {
		dir, err = o.to.keysDir()
	}
	if dir != "" {
		key, err = backup.LoadKey(dir)
	}
	// A listing needs no keys, and their directory may be unreadable for this user.
	if err != nil && (!o.list || o.verify || o.backupKeys != "") {
		return nil, nil, err
	}
	index, err := backup.Open(cmd.Context(), store, key)
	if errors.Is(err, backup.ErrWrongKey) {
		if o.list && !o.verify {
			cmd.PrintErrf("warning: %v\n", err)
			index, err = backup.Open(cmd.Context(), store, nil)
			return index, nil, err
		}
		err = fmt.Errorf("%w; nothing was changed; specify that directory with --backup-keys", err)
	}
	return index, key, err
}

func (o *restoreOptions) target(p *backup.Project) tenancy.ProjectID {
	return cmp.Or(tenancy.ProjectID(strings.TrimSpace(o.as)), p.ID)
}

// verifyAll checks only the checksums of a backup that is sealed, which means encrypted with a key that is not at hand.
func (o *restoreOptions) verifyAll(cmd *cobra.Command, store backupstore.Store, projects []*backup.Project, sealed bool) ([]*backup.Verified, error) {
	verified, failed := make([]*backup.Verified, len(projects)), make([]error, len(projects))
	for i, p := range projects {
		cmd.PrintErrf("project %s: verifying the backup of %s\n", p.ID, p.AsOf().Format(time.RFC3339))
		if notify := func(line string) { cmd.PrintErrln(line) }; sealed {
			failed[i] = backup.VerifyChecksums(cmd.Context(), store, p, o.queue, notify)
		} else {
			verified[i], failed[i] = backup.Verify(cmd.Context(), store, p, o.queue, notify)
		}
		if isUnresponsive(failed[i]) {
			break
		}
	}
	return verified, errors.Join(failed...)
}

// isUnresponsive reports whether each further project would only wait for the same time limit.
func isUnresponsive(err error) bool { return errors.Is(err, backupstore.ErrUnresponsive) }

// restoreProjects continues with the next project if one cannot be restored.
func (o *restoreOptions) restoreProjects(cmd *cobra.Command, client *backup.Client, projects []*backup.Project, verified []*backup.Verified, rejected []error) error {
	var failed []error
	for i, p := range projects {
		if rejected[i] != nil {
			failed = append(failed, rejected[i])
		} else if err := client.RestoreProject(cmd.Context(), verified[i], o.target(p), verified[i+1:]); isUnresponsive(err) {
			return fmt.Errorf("%d of %s not restored: %w", len(failed)+len(projects)-i, cli.Counted(len(projects), "project"), errors.Join(append(failed, err)...))
		} else if err != nil {
			failed = append(failed, err)
		} else if _, err := fmt.Fprint(cmd.OutOrStdout(), describeGrants(verified[i], o.target(p))); err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("%d of %s not restored: %w", len(failed), cli.Counted(len(projects), "project"), errors.Join(failed...))
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "Restored %s\n", cli.Counted(len(projects), "project"))
	return err
}

// describeGrants lists what a restored project's policies offer to other projects. In a copy under another ID, no grant is in effect.
func describeGrants(v *backup.Verified, id tenancy.ProjectID) string {
	var text strings.Builder
	policies := v.Policies()
	for _, name := range slices.Sorted(maps.Keys(policies)) {
		source := policies[name]
		source.Account = sqsqueue.Account(string(source.Project))
		source.Project = id
		for _, g := range policy.Compile(source).Grants() {
			state := "is in effect again"
			if g.Project == "" {
				state = "is inactive until the policy is set again"
			}
			fmt.Fprintf(&text, "project %s: %s: %s\n", id, cli.Plain(name), describeGrant(g.Account, g.Actions, state))
		}
	}
	return text.String()
}

func describeGrant(account string, actions []string, state string) string {
	return cli.Plain(fmt.Sprintf("the grant of %s to account %s %s", strings.Join(actions, ", "), account, state))
}

func (o *restoreOptions) restoreQueue(cmd *cobra.Command, client *backup.Client, v *backup.Verified, id tenancy.ProjectID) error {
	q, err := client.RestoreQueue(cmd.Context(), v, id, o.rename)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Restored queue %s with the new ID %s\n", cmp.Or(o.rename, o.queue), q.ID)
	for _, name := range slices.Sorted(maps.Keys(q.Groups)) {
		text += fmt.Sprintf("  group %s: %s\n", name, q.Groups[name])
	}
	for _, account := range slices.Sorted(maps.Keys(q.InactiveGrants)) {
		text += "  " + describeGrant(account, q.InactiveGrants[account], `is inactive until you set the policy again with "dms policy set"`) + "\n"
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), text+"Update the clients, access keys and targets that refer to the old IDs.")
	return err
}
