package repo

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestSystemdUnitsRestartAfterACrashOrHaveADeadline(t *testing.T) {
	packaged, _ := filepath.Glob("../../deploy/package/*.service")
	examples, _ := filepath.Glob("../../deploy/examples/*/*.service")
	if len(packaged) == 0 || len(examples) == 0 {
		t.Fatalf("found only the units %v and %v", packaged, examples)
	}
	for _, file := range append(packaged, examples...) {
		unit, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		has := func(line string) bool { return regexp.MustCompile(`(?m)^` + line).Match(unit) }
		if has(`Type=oneshot`) {
			if !has(`TimeoutStartSec=\d`) {
				t.Errorf("%s has no deadline, so a hung run blocks all later ones", file)
			}
		} else if !has(`Restart=(on-failure|always)`) || has(`(RestartPreventExitStatus|SuccessExitStatus)=.*\b[12]\b`) {
			t.Errorf("%s is not restarted after a failure (status 1) or a Go crash (status 2)", file)
		}
	}
}
