package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"dms/cmd/dms/cli"
	"dms/deploy"
	"dms/deploy/backup"

	"github.com/spf13/cobra"
)

type moveOptions struct {
	from               backup.Address
	toURL, toKeys, via string
	ignoreWarnings     bool
}

func newMove() *cobra.Command {
	var o moveOptions
	cmd := cli.Command("move PROJECT", "Move a project to another cluster", func(cmd *cobra.Command, args []string) error {
		return o.run(cmd, args[0])
	}, "dms project move shop --from-url https://east.example.org --to-url https://west.example.org --keys ./keys --via /var/tmp")
	cmd.Long = `Move a project to another cluster: copy it, freeze it, copy the rest, restore it, and activate
it. The command needs the clusters' keys, not a profile, and each URL must always reach the same
cluster. Clients get 503 from the freeze until you route them to the destination.

At most one cluster serves the project at any time. After a failure, the command unfreezes the
source if the destination is known to be inactive. After an interruption, run it again.

The source stays frozen until you delete it, or move the project back. At the destination, the
project must be absent or unused, or be left over from an earlier move between these clusters.`
	flags := cmd.Flags()
	flags.StringVar(&o.from.URL, "from-url", "", "base URL of the source cluster")
	flags.StringVar(&o.toURL, "to-url", "", "base URL of the destination cluster")
	flags.StringVar(&o.from.KeysDir, "keys", "", "directory with the clusters' keys")
	flags.StringVar(&o.toKeys, "to-keys", "", "directory with the destination's keys, if they differ")
	flags.StringVar(&o.via, "via", "", "directory for a temporary, encrypted backup of the project")
	flags.BoolVar(&o.ignoreWarnings, "ignore-warnings", false, "move although some access keys, alarms or targets will not work at the destination")
	flags.StringVar(&o.from.CertFile, "ca", "", "PEM file with additional CA certificates for both clusters (default: $DMS_CA_FILE)")
	flags.BoolVar(&o.from.InsecurePlaintext, "insecure-plaintext", false, "allow plain HTTP to another machine; all data is sent unencrypted")
	return cmd
}

func (o *moveOptions) run(cmd *cobra.Command, project string) error {
	switch {
	case o.from.URL == "" || o.toURL == "" || o.from.KeysDir == "" || o.via == "":
		return cli.Usage("specify --from-url, --to-url, --keys and --via")
	case strings.Contains(o.via, "://"):
		return cli.Usage("--via must be a local directory")
	}
	o.from.CertFile = trustedCAs(o.from.CertFile)
	to := o.from
	to.URL, to.KeysDir = o.toURL, cmp.Or(o.toKeys, to.KeysDir)
	notify := func(line string) { cmd.PrintErrln(cli.Plain(line)) }
	m := backup.Move{Via: o.via, Version: deploy.Build().Version, IgnoreWarnings: o.ignoreWarnings, Notify: notify}
	var err error
	if m.From, err = backup.Reach(o.from); err != nil {
		return err
	}
	if m.To, err = backup.Reach(to); err != nil {
		return err
	}
	m.From.Notify, m.To.Notify = notify, notify
	ids, err := projectsOfService(cmd.Context(), m.From, []string{project})
	if err != nil {
		return err
	}
	m.Project = ids[0]
	paused, err := m.Run(cmd.Context())
	if err != nil {
		return err
	}
	result := fmt.Sprintf("Moved project %s to %s", m.Project, o.toURL)
	if paused > 0 {
		result += fmt.Sprintf(", with a pause of %s", paused.Round(time.Second/10))
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), result+"\nRoute its clients there now. The source stays frozen until you delete it.")
	return err
}
