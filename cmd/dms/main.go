// Command dms is the command line. "dms dev" runs the service on one machine for development, "dms serve" as one node of a cluster; package
// node does the work. Package cli has the client commands, such as "dms queue".
package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"dms/cmd/dms/cli"

	"github.com/spf13/cobra"
	_ "golang.org/x/crypto/x509roots/fallback" // authorities for systems that have none, such as the container image
)

// Exit codes.
const (
	exitOK       = 0
	exitFailure  = 1  // what was asked did not succeed
	exitUsage    = 2  // what was asked was not understood
	exitDrift    = 3  // "dms apply --check" has found differences
	exitOperator = 78 // a restart cannot help; EX_CONFIG of sysexits.h
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal shuts down gracefully and removes the handler, so a second one exits at once.
	defer context.AfterFunc(ctx, stop)()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return runRoot(ctx, newRoot(stdout, stderr), args)
}

func runRoot(ctx context.Context, root *cobra.Command, args []string) int {
	stderr := root.ErrOrStderr()
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, cli.ErrUsage):
		fmt.Fprintf(stderr, "dms: %v\nSee \"%s --help\".\n", err, cmd.CommandPath())
		return exitUsage
	}
	message := err.Error()
	if slices.Contains([]string{"backup", "restore", "move"}, cmd.Name()) { // new keys would match no cluster and no backup
		message = strings.ReplaceAll(message, `create it with "dms keys init"`, "copy the keys directory from a node of the cluster, or from your off-site copy")
		if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
			message += "; use --ca to trust a private CA"
		}
	}
	fmt.Fprintf(stderr, "dms: %s\n", cli.PlainLines(message))
	// Errors in a configuration keep only the text of their cause.
	if text := err.Error(); strings.Contains(text, "permission denied") && !strings.Contains(text, "bind:") && slices.Contains([]string{"dev", "serve", "init"}, cmd.Name()) {
		fmt.Fprintf(stderr, "User %d needs access: run \"chown -R %[1]d\" on the directory (for a bind mount, on the host), or run dms as its owner (docker run --user).\n", os.Geteuid())
	}
	if errors.Is(err, cli.ErrDrift) {
		return exitDrift
	}
	var final interface{ NeedsOperator() }
	if errors.As(err, &final) {
		return exitOperator
	}
	return exitFailure
}

func newRoot(stdout, stderr io.Writer) *cobra.Command {
	root := cli.Family("dms", "Self-hosted, multi-tenant message queue with REST, Amazon SQS and SNS APIs")
	root.Long = `DMS is a self-hosted, multi-tenant message queue with REST, Amazon SQS and SNS APIs.

Client commands connect with the first of these:

  1. The profile named by --profile.
  2. The environment, if DMS_ENDPOINT is set: DMS_PROJECT_ID, DMS_CA_FILE, and
     DMS_ACCESS_KEY with DMS_SECRET_KEY, or else DMS_TOKEN, or else DMS_TOKEN_FILE.
  3. The current profile, saved by "dms login".

Without DMS_ENDPOINT, the other variables override the profile's settings. They do not
override its credential if you pass --profile, or if they were already set when you ran
"dms login".

Queues, topics, groups, alarms and projects can be given by name or ID. Durations look
like 30s, 5m, 7d or 1d12h. Destructive client commands ask for confirmation only on a
terminal. Scripts should use --output json or yaml.

The exit status is 0 on success, 1 on failure (including partial failure), 2
for an invalid command line, and 3 if "dms apply --check" finds differences.`
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetOut(stdout)
	root.SetErr(stderr)
	addGroup(root, "Server commands:", newDev(), newServe(), withReadyCheck(withTokenCheck(newCheck())), newKeys(), newBackup(), newRestore(), newSupportBundle(), newVersion())
	addGroup(root, "Client commands:", cli.Commands(newMove())...)
	root.AddCommand(newRollout())
	cli.SetUpFlags(root)
	return root
}

func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// startAgain re-execs the program with the same arguments. It returns only on failure.
func startAgain() error {
	path, err := os.Executable()
	if err == nil {
		err = syscall.Exec(path, os.Args, os.Environ())
	}
	return fmt.Errorf("re-exec: %w", err)
}
