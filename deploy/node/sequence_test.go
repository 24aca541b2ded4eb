package node

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestSlowStartupLogsTheComponent(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	synctest.Test(t, func(t *testing.T) {
		s := sequence{log: slog.New(slog.NewTextHandler(log, nil))}
		s.begin("quick")
		time.Sleep(slowStartAfter / 2)
		s.begin("slow")
		time.Sleep(2 * slowStartAfter)
		s.begin("quick at the end")
		s.end()
		time.Sleep(2 * slowStartAfter)
	})
	logged, err := os.ReadFile(log.Name())
	if err != nil || !strings.Contains(string(logged), "part=slow") || strings.Contains(string(logged), "quick") {
		t.Errorf("the log says %q, %v, want it to name the slow part only", logged, err)
	}
}

func TestTeardownRunsEveryStepOnceAndBackwards(t *testing.T) {
	var ran []string
	s := sequence{log: slog.New(slog.DiscardHandler)}
	broken := errors.New("stuck")
	for _, name := range []string{"first", "second", "third"} {
		s.begin("nothing to undo")
		s.begin(name)
		s.onStop(func(context.Context) error {
			ran = append(ran, name)
			if name == "second" {
				return broken
			}
			return nil
		})
	}
	s.end()
	err := s.undo(t.Context())
	if diff := cmp.Diff([]string{"third", "second", "first"}, ran); diff != "" {
		t.Errorf("order (-want +got):\n%s", diff)
	}
	if !errors.Is(err, broken) || err.Error() != "stop second: stuck" {
		t.Errorf("error is %v, want the failed step by name", err)
	}
	if err := s.undo(t.Context()); err != nil || len(ran) != 3 {
		t.Errorf("a second run answered %v after %q", err, ran)
	}
}

// Stop would not wait for a goroutine that is started outside task.Group.
func TestGoroutinesStartInOnePlace(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) < 20 {
		t.Fatal(len(files), err)
	}
	for _, pkg := range []string{"../auth", "../backupservice", "../maintenance", "readiness", "servers", "../space", "../stats", "../upgrade"} {
		more, _ := filepath.Glob(pkg + "/*.go")
		if len(more) == 0 {
			t.Fatalf("%s has no files", pkg)
		}
		files = append(files, more...)
	}
	taskGroup := regexp.MustCompile(`(background|[tT]asks)$`)
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(node ast.Node) bool {
			call, _ := node.(*ast.SelectorExpr)
			if _, ok := node.(*ast.GoStmt); ok || call != nil && call.Sel.Name == "Go" && !taskGroup.MatchString(types.ExprString(call.X)) {
				t.Errorf("%s: start goroutines with task.Group", fset.Position(node.Pos()))
			}
			return true
		})
	}
}
