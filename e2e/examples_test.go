//go:build compat

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// The tutorial and the examples run with the commands on their pages, against one service.
func TestTutorialAndExamples(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	dev := ownService(t, data)
	for _, language := range []string{"python", "go", "java", "javascript", "rest"} {
		t.Run("tutorial/"+language, func(t *testing.T) {
			t.Parallel()
			followTutorial(newCheckout(t, data), dev.Env.Endpoint, language)
		})
	}
	for _, name := range []string{"off-peak", "decoupling", "consistency", "logs", "communication"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runExample(newCheckout(t, data), name)
		})
	}
	t.Run("scheduled backup", func(t *testing.T) { runBackupScript(newCheckout(t, data), data) })
}

func runExample(c checkout, name string) {
	t, page := c.t, "examples/"+name+"/README.md"
	seconds := regexp.MustCompile(`in (\d+\.\d) s`)
	want := seconds.ReplaceAllString(markedBlock(t, page, "output: example"), "in N s")
	runs := 2 // the second run finds the queues and messages of the first
	if name == "off-peak" {
		runs = 1 // it is slow, and leaves no messages
	}
	for range runs {
		got := c.shell(markedBlock(t, page, "run: example"))
		if diff := cmp.Diff(want, seconds.ReplaceAllString(got, "in N s")); diff != "" {
			t.Fatalf("output (-page +program):\n%s", diff)
		}
		if name == "off-peak" {
			// 200 orders at 20 a second, less the burst of one second.
			if took, _ := strconv.ParseFloat(seconds.FindAllStringSubmatch(got, -1)[1][1], 64); took < 8.9 {
				t.Errorf("the backlog drained in %v s, faster than the delivery rate allows", took)
			}
		}
	}
}

func runBackupScript(c checkout, data string) {
	c.shell(`. .dms/dev.env; bin/dms queue create saved; bin/dms message send saved hello
		mkdir backups; cd backups; mkdir dms-old dms-recent other
		touch -d "8 days ago" dms-old other; touch -d "6 days ago" dms-recent`)
	script := `. .dms/dev.env; PATH=$PWD/bin:$PATH; deploy/examples/backup/dms-backup backups --url "$DMS_ENDPOINT" --keys `
	if got := c.shell(script + "missing >/dev/null 2>&1 || ls backups"); !strings.Contains(got, "dms-old") {
		c.t.Errorf("after a failed backup the directory has %q, want dms-old among them", got)
	}
	c.shell(script + filepath.Join(data, "keys"))
	if got := c.shell("ls backups"); !regexp.MustCompile(`^dms-\d{8}T\d{6}Z\ndms-recent\nother\n$`).MatchString(got) {
		c.t.Errorf("the directory has %q, want the new backup, dms-recent and other", got)
	}
}

// checkout is a directory that looks like the repository after "make run".
type checkout struct{ *sandbox }

func newCheckout(t *testing.T, data string) checkout {
	c := checkout{newSandbox(t)}
	c.run(".", "sh", "-euc", `tar -C .. -c --exclude node_modules deploy/examples | tar -C "$HOME" -x
		cd; mkdir bin .dms; ln -s "$0" bin/dms; cp "$1/dev.env" .dms`, binary, data)
	return c
}

// command prepares a shell script. If it is still running at the end of the test, it is killed with its children.
func (c checkout) command(script string) (*exec.Cmd, *testkit.Buffer) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Minute)
	c.t.Cleanup(cancel)
	cmd, output := exec.CommandContext(ctx, "sh", "-euc", script), &testkit.Buffer{}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.home, c.env, output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd, output
}

// shell returns the output of a script that must succeed.
func (c checkout) shell(script string) string {
	c.t.Helper()
	cmd, output := c.command(script)
	if err := cmd.Run(); err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return output.String()
}

// markedBlock returns the code block after a comment with the mark, from a page below deploy.
func markedBlock(t *testing.T, page, mark string) string {
	t.Helper()
	text, err := os.ReadFile("../deploy/" + page)
	m := regexp.MustCompile("(?s)<!-- " + mark + " -->\n```\\w*\n(.*?)```").FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no block marked %q: %v", page, mark, err)
	}
	return string(m[1])
}
