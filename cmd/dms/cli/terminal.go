package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// interruptible returns when a blocking read does, or on Ctrl-C.
func interruptible(ctx context.Context, read func() (string, error)) (string, error) {
	done := make(chan input, 1)
	go func() { // after an interrupt it ends with the process
		text, err := read()
		done <- input{text: text, err: err}
	}()
	select {
	case in := <-done:
		return in.text, in.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// readSecret reads stdin like a secret file, or one line without echo on a terminal.
func readSecret(cmd *cobra.Command) (string, error) {
	stdin := cmd.InOrStdin()
	if !isTerminal(stdin) {
		return interruptible(cmd.Context(), func() (string, error) {
			secret, err := textfile.Read(stdin, maxSecretFile)
			return string(secret), err
		})
	}
	fd := int(stdin.(*os.File).Fd())
	state, err := term.MakeRaw(fd) // before the prompt, so that a fast paste is not echoed
	if err != nil {
		return "", err
	}
	secret, err := interruptible(cmd.Context(), func() (string, error) {
		return term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{stdin, cmd.ErrOrStderr()}, "").ReadPassword("secret: ")
	})
	return strings.TrimSpace(secret), errors.Join(err, term.Restore(fd, state))
}

// Destructive adds --yes to commands that call confirm.
func Destructive(commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation on a terminal")
	}
}

// confirm asks before a destructive action. Without a terminal, and for dry runs, it does not ask.
func (s *session) confirm(format string, args ...any) error {
	return Confirm(s.cmd, fmt.Sprintf("Signed in to project %s at %s.\n", s.profile.Project, s.profile.Endpoint)+fmt.Sprintf(format, args...))
}

// prompts reports whether Confirm asks the user. A command counts what it deletes only then.
func prompts(cmd *cobra.Command) bool {
	yes, _ := cmd.Flags().GetBool("yes")
	dryRun, _ := cmd.Flags().GetBool("dry-run") // false if the command has no such flag
	return !yes && !dryRun && isTerminal(cmd.InOrStdin()) && isTerminal(cmd.ErrOrStderr())
}

// Confirm asks the user to confirm a request, and returns an error if the user declines.
func Confirm(cmd *cobra.Command, request string) error {
	if !prompts(cmd) {
		return nil
	}
	cmd.PrintErrf("%s? [y/N] ", request)
	reply, err := interruptible(cmd.Context(), func() (string, error) { return bufio.NewReader(cmd.InOrStdin()).ReadString('\n') })
	if reply = strings.ToLower(strings.TrimSpace(reply)); err != nil || reply != "y" && reply != "yes" {
		return errors.New("cancelled; nothing was changed")
	}
	return nil
}

// progress is a status line on stderr, updated once a second if that is a terminal.
type progress struct {
	out   io.Writer
	last  time.Time
	shown bool
}

const eraseLine = "\r\x1b[K"

func newProgress(cmd *cobra.Command) *progress {
	return &progress{out: cmd.ErrOrStderr(), last: time.Now()}
}

func (p *progress) update(format string, args ...any) {
	if time.Since(p.last) >= time.Second && isTerminal(p.out) {
		p.show(fmt.Sprintf(format, args...))
	}
}

func (p *progress) show(line string) {
	p.last, p.shown = time.Now(), true
	fmt.Fprint(p.out, eraseLine, line, " ")
}

func (p *progress) clear() {
	if p.shown {
		fmt.Fprint(p.out, eraseLine)
	}
}
