package definitions

import (
	"encoding/json"
	"fmt"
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
		"YAML":                plain,
		"document markers":    "---\n" + plain + "---\n",
		"BOM and CRLF":        "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"merge key":           strings.Replace(plain, "groups: [g,]", "<<: {name: other, groups: [g]}", 1),
		"CR":                  strings.ReplaceAll(plain, "\n", "\r"),
		"x- anchors":          "x-groups: &groups [g]\n" + strings.Replace(plain, "[g,]", "*groups", 1),
		"CloudFormation tags": strings.Replace(plain, "{v: 1.10}", "[{Key: v, Value: 1.10}]", 1),
		"UTF-16":              utf16,
		"format 1": `{"format":1,"alarms":[],"queues":[{"name":"007","description":"Caf\u00e9 \ud83d\ude00","retention_hours":10.0,
			"keep":null,"groups":["g"],"tags":[{"key":"v","value":"1.10"}]}]}`,
	} {
		f, err := parse(t.Context(), []byte(text), nil, false, new(meter))
		if got, _ := json.Marshal(f.Queues); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}

func TestParseExplainsErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{"", "the file is empty"},
		{"queues:\n\t- name: a\n", "indent with ordinary spaces"},
		{"```yaml\nqueues: []\n```\n", "cannot start any token"},
		{"queues:\n  - name:\u00a0a\n    groups: []\n", "ordinary spaces"},
		{"# nothing\n", "the file is empty"},
		{"queues:\n- description: Caf\xe9", "line 2: invalid UTF-8"},
		{"{\"queues\": [\n{\"name\": \"a\"},\n]}", "line 3: invalid character ']'"},
		{"{\n// note\n}", "line 2: invalid character '/'"},
		{`{"rabbit_version": "4.0", "queues": [{"name": "a", "vhost": "/"}]}`, "RabbitMQ definitions cannot be imported"},
		{"{\"queues\": [{\n\"retension_hours\": 1}]}", `line 2: unknown field "retension_hours": expected name,`},
		{"queues:\n- retention_hours: 1.5\n- groups: g", "line 2: retention_hours must be a whole number of hours, such as 36 or 1d12h\nline 3: groups must be a list"},
		{"alarms: [{threshold: NaN}]", "threshold must be a number"},
		{"queues: []\nqueues: []", `line 2: "queues" is given twice`},
		{"queues: [a]\n---\nqueues: [b]", "only one YAML document"},
		{"[a]", "the file must be a mapping"},
		{"format: 99\nfuture: 1", "format 99 is not supported"},
		{"queues: [&a {<<: *a}]", "refers to a value that contains it"},
		{"queues: [" + strings.Repeat("{<<: ", 10) + "{}" + strings.Repeat("}", 10) + "]", "nested too deeply"},
		{"queues: [{<<: {name: a, name: b}}]", `"name" is given twice`},
		{"queues: [{name: a, x-note: b}]", `unknown field "x-note"`},
		{"queues: [null]", "put it in quotes if it is a name"},
		{"queues:\n- groups:\n  - filter: !has(body.test)", "line 3: YAML reads \"!\" at the start of a value as a tag"},
		{"queues:\n- groups:\n  - filter: ! has(body.test)", "put the value in quotes"},
		{"queues:\n- groups:\n  - filter: # body.a", "line 3: filter has no value"},
		{"queues:\n- groups:\n  - target:", "line 3: target has no value"},
		{"alarms:\n- queue:", "line 2: queue has no value"},
		{"queues:\n- sqs_attributes:\n  # DelaySeconds: 1", "line 2: sqs_attributes has no value: write {}"},
		{`{"queues": [{"sqs_attributes": null}]}`, "sqs_attributes has no value"},
		{"queues: [{tags: {owner: null}}]", `"owner" in tags is null`},
		{"queues: [{tags: {owner: {a: b}}}]", `"owner" in tags must be a string`},
		{"topics:\n- subscriptions:\n  - attributes:\n      FilterPolicy:", `line 4: "FilterPolicy" in attributes has no value`},
		{"topics: [{attributes: {Policy: {zip: [007]}}}]", "007 in Policy is ambiguous"},
		{"topics: [{attributes: {Policy: {a: 1, a: 2}}}]", `"a" is given twice`},
		{"topics: [{attributes: {Policy: {a: }}}]", "a value in Policy is missing"},
		{"queues: [&a " + strings.Repeat("x", 10_000) + strings.Repeat(", *a", 1000) + "]", "too many values"},
	} {
		if _, err := parse(t.Context(), []byte(c.text), nil, false, new(meter)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80q: got %v, want %s", c.text, err, c.want)
		}
	}
}

func TestParseConvertsAttributes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, value, want string }{
		{"VisibilityTimeout", "60.0", "60"},
		{"VisibilityTimeout", "60.5", "60.5"},
		{"KmsMasterKeyId", `"1.0"`, "1.0"},
		{"DisplayName", "2.0", "2.0"},
		{"FilterPolicy", `""`, ""},
		{"FilterPolicy", `'{"a": [1]}'`, `{"a": [1]}`},
		{"RedrivePolicy", `{"maxReceiveCount": 5, "deadLetterTargetArn": "arn:x"}`, `{"maxReceiveCount":5,"deadLetterTargetArn":"arn:x"}`},
		{"FilterPolicy", `{"z": ["1", 1.10, 12345678901234567890123, null, true, {"numeric": ["<", -1e3]}]}`,
			`{"z":["1",1.10,12345678901234567890123,null,true,{"numeric":["<",-1e3]}]}`},
		{"Policy", `{Version: 2012-10-17, <<: {a: [no, True, ~, 1.2.3]}, 1: {}}`, `{"Version":"2012-10-17","1":{},"a":["no",true,null,"1.2.3"]}`},
	} {
		files := []string{fmt.Sprintf("queues:\n- sqs_attributes:\n    %s: %s\n", c.name, c.value)}
		if json.Valid([]byte(c.value)) {
			files = append(files, fmt.Sprintf(`{"queues": [{"sqs_attributes": {%q: %s}}]}`, c.name, c.value))
		}
		for _, text := range files {
			if f, err := parse(t.Context(), []byte(text), nil, false, new(meter)); err != nil || f.Queues[0].SQSAttributes[c.name] != c.want {
				t.Errorf("%s: got %v, %v; want %s", text, f.Queues, err, c.want)
			}
		}
	}
}

func TestParseWarnsOfTextThatACommentCuts(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{
		"description: Order #1": 1, "description: #1 queue": 1, "tags:\n    color: #fff": 1, "groups:\n  - filter: body == 'a #b'": 1,
		"description: Order # a comment": 0, `description: "Order #1" #comment`: 0, "retention_hours: 1 #hour": 0,
	} {
		if f, err := parse(t.Context(), []byte("queues:\n- name: a\n  "+line+"\n"), nil, false, new(meter)); err != nil || len(f.warnings) != want {
			t.Errorf("%s: got %q, %v; want %d warnings", line, f.warnings, err, want)
		}
	}
}

func TestParseWarnsOfWhatTemplatesLeave(t *testing.T) {
	t.Parallel()
	const target = "groups:\n  - target:\n      "
	for line, want := range map[string]string{
		"retention_hours:": "line 3: retention_hours has no value", `dead_letter_queue: ""`: "has no value",
		target + "secret:": "line 5: secret has no value", target + `secret: ""`: "has no value", target + "url:": "has no value",
		target + "url: https://a.example/${PATH}": "template variable", "tags: {env: '{{ .Values.env }}'}": "template variable",
		"groups:\n  - filter: body.env == '${ENV}'": "template variable",
		"groups:": "[]", "keep: null": "[]", `description: ""`: "[]", "description: $5, or 5%": "[]", `groups: [{filter: ""}]`: "[]",
	} {
		if f, err := parse(t.Context(), []byte("queues:\n- name: a\n  "+line+"\n"), nil, false, new(meter)); err != nil || !strings.Contains(fmt.Sprint(f.warnings), want) {
			t.Errorf("%s: got %q, %v; want %s", line, f.warnings, err, want)
		}
	}
}

func TestParseNeverQuotesASecret(t *testing.T) {
	t.Parallel()
	for _, symbol := range "*&!|>%@`[]{},#?:-'\"\\" {
		for _, form := range []string{"secret: %ccanary", "secret: a%ccanary", "{secret: %ccanary}", "{secret: a%ccanary}"} {
			line := fmt.Sprintf(form, symbol)
			if f, err := parse(t.Context(), []byte("alarms:\n- webhooks:\n  - "+line), nil, false, new(meter)); strings.Contains(fmt.Sprint(f.warnings, err), "canary") {
				t.Errorf("%s: got %q, %v", line, f.warnings, err)
			}
		}
	}
}
