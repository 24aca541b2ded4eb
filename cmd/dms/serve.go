package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"dms/cmd/dms/cli"
	"dms/deploy/config"
	"dms/deploy/node"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"
)

func newServe() *cobra.Command {
	load := func(path string) (config.Config, error) {
		c, err := node.Check(path)
		if err != nil && os.Getenv("NOTIFY_SOCKET") != "" {
			err = reportToSystemd(configError{err})
		}
		return c, err
	}
	return configuredBy(load, "serve", "Run one node of a cluster", func(cmd *cobra.Command, path string, c config.Config) error {
		again := make(chan os.Signal, 1)
		signal.Notify(again, syscall.SIGHUP)
		defer signal.Stop(again)
		return reportToSystemd(node.Serve(cmd.Context(), path, c, cmd.ErrOrStderr(), again, startAgain))
	})
}

// configError stops systemd from restarting the node. Elsewhere the exit status stays 1.
type configError struct{ error }

func (configError) NeedsOperator() {}

// reportToSystemd shows an error in "systemctl status", and returns it.
func reportToSystemd(err error) error {
	if err != nil {
		_, _ = daemon.SdNotify(false, "STATUS="+strings.Join(strings.Fields(err.Error()), " ")) // the log has it too
	}
	return err
}

// withReadyCheck adds --ready, the health check of the container image, to "dms check".
func withReadyCheck(cmd *cobra.Command) *cobra.Command {
	ready := cmd.Flags().Bool("ready", false, "instead, ask /readyz of the running node: at admin.listen of --config or /etc/dms/dms.yaml, or else on port 9090")
	check := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*ready {
			return check(cmd, args)
		}
		path := cmd.Flag("config").Value.String()
		c, err := config.Load(cmp.Or(path, "/etc/dms/dms.yaml"))
		if path == "" && errors.Is(err, fs.ErrNotExist) {
			c, err = config.Default(), nil // dms dev has no file
		}
		if err != nil {
			return err
		}
		status, reason, err := readAdminPage(cmd.Context(), c, "readyz", 4<<10, 8*time.Second)
		if err != nil {
			return err
		}
		if status != http.StatusOK {
			return fmt.Errorf("not ready: %s", strings.TrimSpace(string(reason)))
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "ready")
		return err
	}
	return cmd
}

func readAdminPage(ctx context.Context, c config.Config, page string, limit int64, timeout time.Duration) (status int, body []byte, _ error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.Admin.Listen+"/"+page, nil)
	if err != nil {
		return 0, nil, err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, CheckRedirect: cli.NoRedirect, Timeout: timeout} // without a proxy
	response, err := client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close() //nolint:errcheck // read only
	body, err = io.ReadAll(io.LimitReader(response.Body, limit))
	return response.StatusCode, body, err
}
