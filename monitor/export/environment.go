package export

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
)

// Problem is a variable, or a part of its value, that is ignored.
type Problem struct{ Variable, Reason string }

// environment holds the OTEL_* variables, and records which of them were read and their errors.
type environment struct {
	values   map[string]string // without empty values, which count as unset
	read     map[string]bool
	problems []Problem
}

func newEnvironment(variables []string) *environment {
	e := &environment{values: make(map[string]string), read: make(map[string]bool)}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		if value = strings.TrimSpace(value); value != "" && strings.HasPrefix(name, "OTEL_") {
			e.values[name] = value
		}
	}
	return e
}

func (e *environment) get(name string) string {
	e.read[name] = true
	return e.values[name]
}

// report records a problem once, although both signals may meet it.
func (e *environment) report(name, format string, args ...any) {
	if p := (Problem{name, fmt.Sprintf(format, args...)}); !slices.Contains(e.problems, p) {
		e.problems = append(e.problems, p)
	}
}

// parse returns a variable's canonical value, or "" if it is unset or invalid.
func (e *environment) parse(name string, p parser) string {
	value := e.get(name)
	if value == "" {
		return ""
	}
	value, err := p(value)
	if err != nil {
		e.report(name, "ignored: %v", err)
		return ""
	}
	return value
}

// list returns the supported entries of a comma-separated variable.
func (e *environment) list(name string, known ...string) (entries []string) {
	for entry := range strings.SplitSeq(e.get(name), ",") {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		if entry, err := oneOf(known...)(entry); err != nil {
			e.report(name, "an entry is ignored: %v", err)
		} else {
			entries = append(entries, entry)
		}
	}
	return entries
}

// processEnvironment guards the OTEL_* variables, since several nodes can start in one process.
var processEnvironment sync.Mutex

// showOnly calls f while the process has only the given OTEL_* variables. The SDK has no other way to make it ignore one.
func showOnly(visible map[string]string, f func()) {
	processEnvironment.Lock()
	defer processEnvironment.Unlock()
	for _, v := range os.Environ() {
		name, original, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "OTEL_") && visible[name] != original {
			// The calls cannot fail: the name and the values come from the environment.
			_ = os.Setenv(name, visible[name])
			defer func() { _ = os.Setenv(name, original) }()
		}
	}
	f()
}
