package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"dms/cmd/dms/cli"
	"dms/deploy"
	"dms/deploy/config"
	"dms/deploy/keyring"
	"dms/deploy/node"

	"github.com/spf13/cobra"
)

func newDev() *cobra.Command {
	var o node.DevOptions
	var definitions string
	log := config.LogOptions{Format: "text"}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a complete local service for development",
		Long: `Run three replicas in one process, with an identity provider and two demo projects.
Data and keys persist in the data directory. When the service is ready, its endpoint
and credentials are written to dev.env in that directory.`,
		Example: cli.Example("dms dev", "dms dev --listen 127.0.0.1:9324 --any-credentials --definitions queues.yaml"),
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			logger, err := node.NewLogger(log, cmd.ErrOrStderr())
			if err != nil {
				return cli.Usage(err.Error())
			}
			if definitions != "" {
				file, err := cli.ResolveDefinitions(cmd, definitions)
				if err != nil {
					return err
				}
				o.Definitions = new(string(file))
			}
			d, err := node.NewDev(cmd.Context(), o, logger)
			if err != nil {
				return err
			}
			return d.Run(cmd.Context(), func() error {
				if err := d.WriteEnv(); err != nil {
					return err
				}
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "dms: ready on %s\n", d.URL())
				return err
			})
		},
	}
	cmd.Flags().StringVar(&o.Listen, "listen", "127.0.0.1:8080", "API listen address; port 0 picks a free port")
	cmd.Flags().BoolVar(&o.AnyCredentials, "any-credentials", false, "accept any SQS credentials and account number, for the demo project")
	cmd.Flags().StringVar(&o.Account, "account", "", "AWS account `number` of the demo project in URLs and ARNs, such as 000000000000")
	cmd.Flags().StringVar(&definitions, "definitions", "", "apply this definitions `file` to the demo project before serving requests")
	cmd.Flags().BoolVar(&o.AllowRemote, "allow-remote", false, "allow listening on 0.0.0.0, for other containers; anyone who can connect gets full access")
	cmd.Flags().StringVar(&o.Admin, "admin", "127.0.0.1:9090", "listen address for /metrics, /livez and /readyz")
	cmd.Flags().DurationVar(&o.SampleEvery, "sample-every", config.Default().Monitoring.SampleEvery, "metrics interval; group states change after six intervals")
	cmd.Flags().StringVar(&o.Data, "data", ".dms", "directory for data, keys and dev.env")
	cmd.Flags().StringVar(&log.Level, "log-level", "warn", "log level: debug, info, warn or error")
	return cmd
}

// configuredBy returns a command that needs the configuration of a node, and rejects an invalid one.
func configuredBy(load func(string) (config.Config, error), name, short string, run func(*cobra.Command, string, config.Config) error) *cobra.Command {
	var path string
	cmd := &cobra.Command{
		Use:     name + " --config dms.yaml",
		Short:   short,
		Example: cli.Example("dms " + name + " --config /etc/dms/dms.yaml"),
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if path == "" {
				return cli.Usage("--config is required")
			}
			c, err := load(path)
			if err != nil {
				return err
			}
			return run(cmd, path, c)
		},
	}
	cmd.Flags().StringVar(&path, "config", "", "configuration file of this node")
	return cmd
}

func newKeys() *cobra.Command {
	var dir, secret string
	var unlessThere bool
	initKeys := &cobra.Command{
		Use:     "init --dir keys",
		Short:   "Create the key directory that all nodes share",
		Example: cli.Example("dms keys init --dir keys --secret keys/firstkey"),
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir == "" {
				return cli.Usage("--dir is required")
			}
			if _, err := keyring.Load(dir); unlessThere && err == nil {
				return nil
			}
			if err := keyring.Init(dir); err != nil {
				return err
			}
			if secret != "" {
				if err := keyring.NewSecret(secret); err != nil {
					return err
				}
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "created keys in %s: copy the directory to every node, and back it up securely\n", dir)
			return err
		},
	}
	initKeys.Flags().StringVar(&dir, "dir", "", "key directory; created if it does not exist")
	initKeys.Flags().StringVar(&secret, "secret", "", "also write a new access key secret to this file")
	initKeys.Flags().BoolVar(&unlessThere, "unless-there", false, "do nothing if the directory already has keys")
	cmd := cli.Family("keys", "Create and rotate the cluster's encryption keys", initKeys, newRotate())
	cmd.Aliases, cmd.Long = []string{"cluster-keys"}, cmd.Short+`. For the access keys of clients, see "dms key".`
	return cmd
}

func newRotate() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "rotate --dir keys sealing|store",
		Short: "Rotate the sealing key or the disk encryption key",
		Long: `Rotate the sealing key or the disk encryption key ("store"). Run this on one node
only. After each run, copy the key directory to every node and restart the nodes one at
a time. The files keep their owner and mode.

The sealing key protects receipt handles, tokens and stored secrets. Rotating it takes
two runs, at least a minute apart: the first adds the new key, and the second activates it.
Earlier backups still need the old key; "dms restore --list" shows which keys they need.

A new store key applies only to data directories created afterwards.`,
		Example: cli.Example("dms keys rotate --dir keys sealing"),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] != string(keyring.Sealing) && args[0] != string(keyring.Store) {
				return cli.Usage(`specify the key to rotate: sealing or store; for an access key, use "dms key rotate"`)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if dir == "" {
				return cli.Usage("--dir is required")
			}
			id, err := keyring.Rotate(dir, keyring.Rotated(args[0]))
			if err != nil {
				return err
			}
			if args[0] == string(keyring.Sealing) {
				return explainSealing(cmd.OutOrStdout(), dir, id)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "key %d is the newest: copy the directory to every node, and restart the nodes one at a time\n", id)
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "key directory")
	return cmd
}

// explainSealing says what to do after a step of the sealing key's rotation.
func explainSealing(w io.Writer, dir string, id byte) error {
	set, err := keyring.Load(dir)
	if err != nil {
		return err
	}
	newest, older := set.SealingIDs()
	if newest != id {
		_, err = fmt.Fprintf(w, `key %d was created but is not active yet.
1. Copy the directory to every node, and restart the nodes one at a time.
2. When all nodes are ready, and at least a minute from now, run this command again,
   on one node only.
`, id)
		return err
	}
	_, err = fmt.Fprintf(w, `key %d is now active.
1. Copy the directory to every node, and restart the nodes one at a time.
2. Keep the older keys (%s) in sealing.keys until dms_node_sealing_key_needed is 0.
   By then stored secrets are resealed and older tokens and sessions have expired,
   which takes 25 or 49 hours, or console.session_life plus an hour if that is longer.
3. Take a new backup, and add the new key to your off-site copy of the directory.
4. Remove the older keys from the nodes. Earlier backups still need them to restore access
   keys, alarms and HTTP targets, so keep them in the off-site copy until those are deleted.
   "dms restore --from LOCATION --list" shows which keys a backup needs.
`, id, strings.Trim(fmt.Sprint(older), "[]"))
	return err
}

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := cli.Command("version", "Show version information", func(cmd *cobra.Command, _ []string) error {
		b := deploy.Build()
		if asJSON {
			return json.NewEncoder(cmd.OutOrStdout()).Encode(b)
		}
		p, err := cli.NewPrinter(cmd)
		if err != nil {
			return err
		}
		return p.Show(b, [][]string{{fmt.Sprintf("dms %s (%s, nats-server %s)", b.Version, b.Go, b.Storage)}})
	}, "dms version -o json")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON on one line")
	return cli.UsesGlobal(cmd, "output")
}
