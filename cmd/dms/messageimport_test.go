package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func testMessageImportAndExport(t *testing.T, q string) {
	var file strings.Builder
	for i := range 1100 {
		fmt.Fprintf(&file, `{"body":{"n":  %d.10},"attributes":{"a":12345678901234567890},"tags":["eu"],"group_key":"<ü>"}`+"\n", i)
	}
	file.WriteString(strings.Repeat(`{"body":"`+strings.Repeat("x", 450_000)+`","group_key":"<ü>"}`+"\n", 5))
	succeeds(t, "1105 sent", "message import", q, writeTemp(t, file.String()))
	succeeds(t, "1 sent", "message send --json --group-key <ü>", q, "[1,\n2]")
	file.WriteString(`{"body":[1, 2],"group_key":"<ü>"}` + "\n")
	eventually(t, "1106", "message list --limit 1 "+q)
	metadata := regexp.MustCompile(`"id":"[-0-9a-f]{36}","sent":"[^"]+",`)
	var path string
	for _, command := range []string{"message export", "message export --group g --consume"} {
		path = filepath.Join(t.TempDir(), "out.jsonl")
		succeeds(t, "1106 exported", command, q, path)
		got, err := os.ReadFile(path)
		if err != nil || metadata.ReplaceAllString(string(got), "") != file.String() {
			t.Errorf("%s wrote %.400s: %v", command, got, err)
		}
	}
	eventually(t, "[]\n", "message list -o json --group g "+q)
	fails(t, "file exists", "message export", q, path)
	succeeds(t, "1 sent", "message import --from-line 1106", q, path)
}

func testMessageImportResumes(t *testing.T, q string) {
	const good = `{"body":1}` + "\n"
	for _, bad := range []string{`{"body":1,"price":2}`, `{"body":1} 2`, `{"body":null}`, `[1]`, `{"body":1,"delay_time":-1}`} {
		expect(t, good+good+bad+"\n"+good, exitFailure, "after 2 messages: line 3", "message import", q, "-")
	}
	expect(t, "oops\n\n"+good, exitOK, "1 sent", "message import --from-line 3", q, "-")
	eventually(t, "produced_messages: 11\n", "queue show -o yaml "+q)
	expect(t, good+`{"body":"`+strings.Repeat("x", 3<<20)+`"}`, exitFailure, "after 1 message: line 2: the message has 3 MiB", "message import", q, "-")

	const listed = `"body":{"n":[1,2]},"attributes":{"a":{"b":1}},"tags":["eu"],"group_key":"k"}`
	expect(t, "{"+listed, exitOK, "1 sent", "message import", q, "-")
	expect(t, succeeds(t, "", "message list -o json --limit 100", q), exitOK, "13 sent", "message import", q, "-")
	if exported := succeeds(t, "", "message export", q, "-"); strings.Count(exported, listed) != 2 {
		t.Errorf("a listed message has changed:\n%s", exported)
	}
}
