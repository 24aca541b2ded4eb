package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	_ "golang.org/x/crypto/x509roots/fallback" // authorities for systems that have none, such as the container image
)

// Exit codes.
const (
	exitOK       = 0
	exitFailure  = 1  // what was asked did not succeed
	exitUsage    = 2  // what was asked was not understood
	exitOperator = 78 // a restart cannot help; EX_CONFIG of sysexits.h
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal stops the service in order. Then the handler is gone, and a second signal
	// ends the process at once.
	defer context.AfterFunc(ctx, stop)()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// errUsage marks a command line that was not understood.
var errUsage = errors.New("usage")

// run executes a command line and returns the exit code.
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
	case errors.Is(err, errUsage):
		fmt.Fprintf(stderr, "dms: %v\nSee \"%s --help\".\n", err, cmd.CommandPath())
		return exitUsage
	}
	message := err.Error()
	if slices.Contains([]string{"backup", "restore", "move"}, cmd.Name()) { // new keys would match no cluster and no backup
		message = strings.ReplaceAll(message, `create it with "dms keys init"`, "copy the keys directory from a node of the cluster, or from your off-site copy")
	}
	fmt.Fprintf(stderr, "dms: %s\n", escapeUnprintable(message, goEscape))
	// Errors in a configuration keep only the text of their cause.
	if text := err.Error(); strings.Contains(text, "permission denied") && !strings.Contains(text, "bind:") && slices.Contains([]string{"dev", "serve", "init"}, cmd.Name()) {
		fmt.Fprintf(stderr, "User %d needs access: run \"chown -R %[1]d\" on the directory (for a bind mount, on the host), or run dms as its owner (docker run --user).\n", os.Geteuid())
	}
	var final interface{ NeedsOperator() }
	if errors.As(err, &final) {
		return exitOperator
	}
	return exitFailure
}

func newRoot(stdout, stderr io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:   "dms",
		Short: "Self-hosted, multi-tenant message queue with REST, Amazon SQS and SNS APIs",
		Long: `DMS is a self-hosted, multi-tenant message queue with REST, Amazon SQS and SNS APIs.

Client commands connect with the first of these:

  1. The profile named by --profile.
  2. The environment, if DMS_ENDPOINT is set: DMS_PROJECT_ID, DMS_CA_FILE, and
     DMS_ACCESS_KEY with DMS_SECRET_KEY, or else DMS_TOKEN, or else DMS_TOKEN_FILE.
  3. The current profile, saved by "dms login".

Without DMS_ENDPOINT, the other variables override the profile's settings. A profile
keeps its credential if --profile names it, or if they were already set at its sign-in.

Queues, topics, groups, alarms and projects can be given by name or ID. Durations look
like 30s, 5m, 7d or 1d12h. Destructive client commands ask for confirmation only on a
terminal. Scripts should use --output json or yaml.

The exit status is 0 on success, 1 on failure (including partial failure), and 2
for an invalid command line.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cmd.Help()
		},
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err.Error()) })
	addGroup(root, "Server commands:", newDev(), newServe(), withReadyCheck(withTokenCheck(newCheck())), newKeys(), newBackup(), newRestore(), newSupportBundle(), newVersion())
	addGroup(root, "Client commands:", newLogin(), newProfile(), newStatus(), newQueue(), newGroup(), newTopic(), newMessage(), newJob(),
		newKey(), newAlarm(), newExport(), newApply(), newAudit(), newQuota(), newBench(), newProject(), newCluster(), newNode(), newToken(), newAPI())
	root.AddCommand(newRollout())
	root.PersistentFlags().String("profile", "", `connection profile saved by "dms login"`)
	root.PersistentFlags().String("project", "", "project name or ID, instead of the profile's or DMS_PROJECT_ID")
	root.PersistentFlags().String("ca", "", "PEM `file` with additional CAs for client commands to trust")
	root.PersistentFlags().StringP("output", "o", "table", "output format of client commands: table, json or yaml")
	enforceFlagRules(root)
	completeFlags(root)
	return root
}

func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

func noArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case cmd.HasSubCommands():
		return usage(fmt.Sprintf("unknown command %q", args[0]))
	}
	return usage(fmt.Sprintf("unexpected argument %q", args[0]))
}

// usage is an error of the command line. Only its text is shown.
func usage(text string) error { return usageError(text) }

type usageError string

func (e usageError) Error() string        { return string(e) }
func (e usageError) Is(target error) bool { return target == errUsage }

// startAgain replaces this process with a new one of the same program, with the same arguments. It
// returns only if it cannot.
func startAgain() error {
	path, err := os.Executable()
	if err == nil {
		err = syscall.Exec(path, os.Args, os.Environ())
	}
	return fmt.Errorf("re-exec: %w", err)
}
