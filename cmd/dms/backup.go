package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"dms/cmd/dms/cli"
	"dms/deploy"
	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/node"
	"dms/tenancy"

	"github.com/spf13/cobra"
)

// reached is the service that a backup is taken of, or restored to.
type reached struct {
	config string
	backup.Address
}

func (r *reached) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.config, "config", "", "configuration file of a node on this machine (instead of --url and --keys)")
	cmd.Flags().StringVar(&r.URL, "url", "", "base URL of the service (requires --keys)")
	cmd.Flags().StringVar(&r.KeysDir, "keys", "", "directory with the cluster's keys (used with --url)")
	cmd.Flags().StringVar(&r.CertFile, "ca", "", "PEM file with additional CA certificates for the service and for S3 (default: $DMS_CA_FILE)")
	cmd.Flags().BoolVar(&r.InsecurePlaintext, "insecure-plaintext", false, "allow plain HTTP to another machine; all data is sent unencrypted")
}

func trustedCAs(flag string) string { return cmp.Or(flag, os.Getenv("DMS_CA_FILE")) }

// keysDir returns the keys directory that the flags name, or "" if they name none.
func (r *reached) keysDir() (string, error) {
	if r.config == "" {
		return r.KeysDir, nil
	}
	c, err := node.Check(r.config)
	if err != nil {
		return "", err
	}
	return c.KeysDir, nil
}

func (r *reached) client(cmd *cobra.Command) (*backup.Client, error) {
	if r.config != "" && (cmd.Flags().Changed("url") || cmd.Flags().Changed("keys")) {
		return nil, cli.Usage("--config selects the node on this machine and its keys; do not combine it with --url or --keys")
	}
	r.CertFile = trustedCAs(r.CertFile)
	if r.config != "" {
		c, err := node.Check(r.config)
		if err != nil {
			return nil, err
		}
		own, err := backup.Listening(c.API.Listen, c.KeysDir, c.API.TLSCertFile)
		if err != nil {
			return nil, err
		}
		own.InsecurePlaintext = r.InsecurePlaintext
		r.Address = own
	}
	if r.URL == "" || r.KeysDir == "" {
		return nil, cli.Usage("specify the service with --config, or with --url and --keys")
	}
	client, err := backup.Reach(r.Address)
	if err != nil {
		return nil, err
	}
	client.Notify = func(line string) { cmd.PrintErrln(line) }
	return client, nil
}

func newBackup() *cobra.Command {
	var from reached
	var to string
	var projects []string
	var follow time.Duration
	var unencrypted bool
	cmd := &cobra.Command{
		Use:   "backup --to LOCATION",
		Short: "Back up a running service to a directory or an S3 bucket",
		Long: `Back up the queues, messages, consumer groups, access keys, alarms and audit trails of a
running service. Clients can keep working. The backup contains every message that was
accepted before it started and has not been consumed, purged or expired.

Run the same command again to resume an interrupted backup; all projects are brought up to
date. If a project fails, the others are stored and can be restored, and the command fails
with that project's name; run it again to add the project.

With --follow, the command keeps running and adds the changes of all projects at that
interval. "dms restore" can read the location at any time. The location belongs to one
cluster: the command fails, and changes nothing, if the cluster is another or was recreated,
or if the location holds an ordinary backup. It also exits if a certificate is not trusted or
its credentials are rejected; run it under a supervisor that restarts it.

Backups are encrypted with a key from the cluster's keys directory, which they do not contain.
Keep a copy of that directory at another site: without it, no backup can be restored.

For S3, set AWS_REGION and, for other providers, AWS_ENDPOINT_URL. Credentials come from
the default chain of the AWS SDK: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile of
the AWS configuration and credentials files, or a pod, task or instance role. The required
permissions are s3:GetObject and s3:PutObject, and for --follow also s3:ListBucket and
s3:DeleteObject.`,
		Example: `  # Back up all projects, on a node
  dms backup --config /etc/dms/dms.yaml --to /backups/monday

  # Back up to S3, from another machine
  dms backup --url https://dms.example.com --keys ./keys --to s3://backups/dms/monday

  # Keep a backup current, so that a lost site costs seconds of messages
  dms backup --url https://dms.example.com --keys ./keys --to /backups/current --follow 5s`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("follow") && follow < time.Second {
				return cli.Usage("--follow must be at least 1s")
			}
			store, err := backupstore.Open(to, trustedCAs(from.CertFile))
			if err != nil {
				return cli.Usage("--to: " + err.Error())
			}
			client, err := from.client(cmd)
			if err != nil {
				return err
			}
			if unencrypted {
				client.Key = nil
			}
			only, err := projectsOfService(cmd.Context(), client, projects)
			if err != nil {
				return err
			}
			if follow > 0 {
				return client.Follow(cmd.Context(), store, deploy.Build().Version, only, follow)
			}
			began := time.Now()
			index, err := client.Take(cmd.Context(), store, deploy.Build().Version, only)
			if errors.Is(err, backup.ErrIncomplete) {
				return fmt.Errorf("%w\n%s holds a restorable backup of %s; run the command again to add the rest", err, store, cli.Counted(len(index.Projects), "other project"))
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "Backed up %s to %s, as of %s, in %s\n",
				cli.Counted(len(index.Projects), "project"), store, index.AsOf().Format(time.RFC3339), time.Since(began).Round(time.Second/10))
			return err
		},
	}
	from.flags(cmd)
	cmd.Flags().StringVar(&to, "to", "", "location of the backup: a directory or s3://bucket/prefix")
	cmd.Flags().StringSliceVar(&projects, "project", nil, "name or ID of a project to back up; repeatable (default: all projects)")
	cmd.Flags().DurationVar(&follow, "follow", 0, "keep running, and update the backup at this interval, such as 5s")
	cmd.Flags().BoolVar(&unencrypted, "unencrypted", false, "store the backup without encryption, so that it can be read and restored without the keys")
	return cmd
}

func projectsOfService(ctx context.Context, client *backup.Client, names []string) ([]tenancy.ProjectID, error) {
	if len(names) == 0 {
		return nil, nil
	}
	projects, err := client.Projects(ctx)
	if err != nil {
		return nil, err
	}
	all := make(projectNames, len(projects))
	for _, p := range projects {
		all[p.ID] = p.Name
	}
	ids := make([]tenancy.ProjectID, len(names))
	for i, name := range names {
		if ids[i], err = all.find(name, "the service", `use "dms project list"`); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

type projectNames map[tenancy.ProjectID]string

// find returns the project with this ID or else this name. Its errors name the place, and how to list the projects there.
func (all projectNames) find(name, place, howToList string) (tenancy.ProjectID, error) {
	if _, isID := all[tenancy.ProjectID(name)]; isID {
		return tenancy.ProjectID(name), nil
	}
	var named []tenancy.ProjectID
	for id := range all {
		if name != "" && all[id] == name {
			named = append(named, id)
		}
	}
	switch len(named) {
	case 0:
		return "", fmt.Errorf("%s has no project %q; %s to see its projects", place, name, howToList)
	case 1:
		return named[0], nil
	}
	slices.Sort(named)
	return "", fmt.Errorf("%d projects in %s are named %q; use one of the IDs %s", len(named), place, name, named)
}
