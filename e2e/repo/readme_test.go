//go:build compat

package repo

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/devtest"

	"github.com/google/go-cmp/cmp"
)

// Each page's examples run in a shell of their own, against one service. Their output must match the page, if it shows any,
// apart from IDs, receipt handles, secrets and times.
func TestDocCommandsProduceTheDocumentedOutput(t *testing.T) {
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", filepath.Join(dir, "bin", "dms"), "./cmd/dms")
	build.Dir = moduleRoot(t)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build dms: %v\n%s", err, out)
	}
	devtest.Run(t, filepath.Join(dir, ".dms"))
	pages := markdownPages(t, os.DirFS(moduleRoot(t)))

	t.Run("quick start", func(t *testing.T) {
		if got := runExample(t, dir, markedBlocks(pages["README.md"], "run: cli")); !strings.HasSuffix(got, "hello, world\n") {
			t.Errorf("the output does not end with the message:\n%s", got)
		}
	})
	ran := 0
	for name, page := range pages {
		script, want := markedBlocks(page, "run"), markedBlocks(page, "output")
		if script == "" {
			continue
		}
		ran++
		t.Run(filepath.Base(name), func(t *testing.T) {
			got := runExample(t, dir, script)
			if diff := cmp.Diff(shape(want), shape(got)); want != "" && diff != "" {
				t.Errorf("output (-page +service):\n%s", diff)
			}
		})
	}
	if ran == 0 {
		t.Error("no page has marked blocks")
	}
}

// runExample runs the script in dir and returns its output.
func runExample(t *testing.T, dir, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-eu", "-c", script)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	got, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("run the example: %v\n%s%s", err, got, stderr.Bytes())
	}
	return string(got)
}

func TestShapeMasksOnlyVariableValues(t *testing.T) {
	in := `[{"id":"g-0f8fad5b-d9cb-469f-a165-70867728950e","n":1,"handler":"AQ_x-9","sent":"2026-01-31T12:00:00.123Z","created":1769860800000,"next":"AQ"}]` + "\n\n" +
		`{"id":"5XK2W0QZ7TJ4N9LRB3CM","at":"2026-01-31T12:00:00Z","end":"2099-12-31T00:00:00Z"}`
	want := []string{`[{"id":"g-ID","n":1,"handler":"HANDLER","sent":"NOW","created":TIME,"next":"NEXT"}]`, `{"id":"KEY","at":"NOW","end":"2099-12-31T00:00:00Z"}`}
	if got := shape(in); !cmp.Equal(got, want) {
		t.Errorf("shape is %q, want %q", got, want)
	}
}

// markedBlocks joins the fenced blocks that follow a comment with the mark.
func markedBlocks(page, mark string) string {
	var b strings.Builder
	for _, part := range strings.Split(page, "<!-- "+mark+" -->\n")[1:] {
		_, block, ok := strings.Cut(part, "```")
		if !ok {
			continue
		}
		_, block, _ = strings.Cut(block, "\n") // the language
		block, _, _ = strings.Cut(block, "```")
		b.WriteString(block)
	}
	return b.String()
}

// shape returns the lines of an output with all that differs from run to run replaced.
func shape(output string) (lines []string) {
	id := regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	handler := regexp.MustCompile(`"handler":"[A-Za-z0-9_-]+"`)
	// Of access keys; a time that the page itself asks for is not one of now.
	key := regexp.MustCompile(`"id":"[A-Z0-9]{20}"`)
	secret := regexp.MustCompile(`"secret":"[A-Za-z0-9]{40}"`)
	now := regexp.MustCompile(`"20[0-8][0-9]-[0-9]{2}-[0-9]{2}T[0-9:.]+Z"`)
	moment := regexp.MustCompile(`\b\d{13}\b|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)
	next := regexp.MustCompile(`"next":"[A-Za-z0-9_-]+"`)
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); line != "" {
			line = handler.ReplaceAllString(id.ReplaceAllString(line, "ID"), `"handler":"HANDLER"`)
			line = secret.ReplaceAllString(key.ReplaceAllString(line, `"id":"KEY"`), `"secret":"SECRET"`)
			line = next.ReplaceAllString(moment.ReplaceAllString(line, "TIME"), `"next":"NEXT"`)
			lines = append(lines, now.ReplaceAllString(line, `"NOW"`))
		}
	}
	return lines
}
