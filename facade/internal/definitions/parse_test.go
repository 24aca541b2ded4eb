package definitions

import (
	"encoding/json"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestParseAcceptsEquivalentFiles(t *testing.T) {
	t.Parallel()
	const want = `[{"name":"007","description":"Café 😀","retention_hours":10,"groups":[{"name":"g"}],"tags":{"v":"1.10"}}]`
	const plain = "queues:\n- name: 007\n  description: Café 😀 # comment\n  retention_hours: 010\n  groups: [g,]\n  tags: {v: 1.10}\n"
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(`{"queues":` + want + `}`)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"YAML":             plain,
		"document markers": "---\n" + plain + "---\n",
		"BOM and CRLF":     "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"merge key":        strings.Replace(plain, "groups: [g,]", "<<: {name: other, groups: [g]}", 1),
		"UTF-16":           utf16,
		"format 1": `{"format":1,"alarms":[],"queues":[{"name":"007","description":"Caf\u00e9 \ud83d\ude00","retention_hours":10.0,
			"keep":null,"groups":["g"],"tags":[{"key":"v","value":"1.10"}]}]}`,
	} {
		f, err := Parse([]byte(text))
		if got, _ := json.Marshal(f.Queues); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}

func TestParseExplainsErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{"", "the file is empty"},
		{"queues:\n\t- name: a\n", "line 2 is indented with a tab"},
		{"```yaml\nqueues: []\n```\n", "line 1 is a Markdown code fence"},
		{"queues:\n  - name:\u00a0a\n    groups: []\n", "line 2 contains a non-breaking space"},
		{"# nothing\n", "the file is empty"},
		{"queues:\n- description: Caf\xe9", "line 2: invalid text encoding"},
		{"{\"queues\": [\n{\"name\": \"a\"},\n]}", "line 3: invalid character ']'"},
		{"{\n// note\n}", "line 2: invalid character '/'"},
		{`{"rabbit_version": "4.0", "queues": [{"name": "a", "vhost": "/"}]}`, "RabbitMQ definitions cannot be imported"},
		{"{\"queues\": [{\n\"retension_hours\": 1}]}", `line 2: unknown field "retension_hours": expected name,`},
		{"queues:\n- retention_hours: 1.5\n- groups: g", "line 2: retention_hours must be a whole number\nline 3: groups must be a list"},
		{"alarms: [{threshold: NaN}]", "threshold must be a number"},
		{"queues: []\nqueues: []", `line 2: "queues" is given twice`},
		{"queues: [a]\n---\nqueues: [b]", "only one YAML document"},
		{"[a]", "the file must be a mapping"},
		{"format: 99\nfuture: 1", "format 99 is not supported"},
		{"queues: [&a {<<: *a}]", "nested too deeply"},
		{"queues: [&a " + strings.Repeat("x", 10_000) + strings.Repeat(", *a", 1000) + "]", "too many values"},
	} {
		if _, err := Parse([]byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80q: got %v, want %s", c.text, err, c.want)
		}
	}
}
