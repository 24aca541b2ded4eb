package main

import (
	"log/slog"

	"dms/cmd/dms/cli"
	"dms/deploy/rollout"

	"github.com/spf13/cobra"
)

// newRollout returns the command of the Helm chart's updater and hooks. It is hidden, because only they run it.
func newRollout() *cobra.Command {
	var wait, adopt bool
	var credentials string
	cmd := cli.Command("rollout STATEFULSET", "Replace the outdated pods of the Helm chart without losing quorum", func(cmd *cobra.Command, args []string) error {
		c, err := rollout.NewClient(credentials)
		if err != nil {
			return err
		}
		log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
		switch {
		case adopt:
			return rollout.Adopt(cmd.Context(), c, args[0])
		case wait:
			return rollout.Wait(cmd.Context(), c, args[0], log)
		}
		rollout.Control(cmd.Context(), c, args[0], log)
		return nil
	}, "dms rollout dms", "dms rollout dms --wait")
	cmd.Hidden = true
	cmd.Flags().BoolVar(&wait, "wait", false, "instead, wait until all pods are up to date and available")
	cmd.Flags().BoolVar(&adopt, "adopt", false, "instead, set the update strategy to OnDelete, so that Kubernetes replaces no pod")
	cmd.Flags().StringVar(&credentials, "credentials", rollout.ServiceAccountDir, "`directory` with the service account's token, ca.crt and namespace")
	cmd.MarkFlagsMutuallyExclusive("wait", "adopt")
	return cmd
}
