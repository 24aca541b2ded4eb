package wronginput

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/e2e"
	"dms/facade/aws"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/tenancy/base/testkit"
)

var (
	update  = flag.Bool("update", false, "rewrite the golden file")
	release = flag.String("release", "", "test the program of this commit instead")
)

// request is a row of requests.txt.
type request struct {
	operation   string
	path, query map[string]tree
	body        tree // nil if it has none
}

func TestWrongInputKeepsItsStatusAndCode(t *testing.T) {
	build := func() (string, error) { return e2e.Build(t.Context(), t.TempDir(), "-ldflags=-s -w") }
	if *release != "" {
		build = func() (string, error) { return e2e.BuildRelease(t.Context(), *release) }
	}
	binary, err := build()
	if err != nil {
		t.Fatal(err)
	}
	operations := readOperations(t)
	s := startService(t, binary)
	var report strings.Builder
	for _, r := range readRequests(t, operations) {
		var results []result
		if strings.Contains(r.operation, ":") {
			results = s.tryAWS(r)
		} else {
			results = s.tryREST(operations[r.operation], r)
		}
		report.WriteString(r.operation + "\n" + describe(results))
	}
	testkit.Golden(t, "testdata/answers.golden", report.String(), *update)
}

func readOperations(t *testing.T) map[string]e2e.Operation {
	document, err := os.ReadFile("../../facade/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	description, err := e2e.ReadDescription(t.Context(), document)
	if err != nil {
		t.Fatal(err)
	}
	operations := make(map[string]e2e.Operation)
	for _, o := range description.Operations() {
		operations[o.ID] = o
	}
	return operations
}

// readRequests returns the rows of requests.txt, after one for each REST operation that has none. Every AWS action needs a row.
func readRequests(t *testing.T, operations map[string]e2e.Operation) []request {
	text, err := os.ReadFile("testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	var rows, others []request
	listed := make(map[string]bool)
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			rows = append(rows, parseRequest(t, line))
			listed[rows[len(rows)-1].operation] = true
		}
	}
	for prefix, api := range map[string]aws.API{"sqs:": sqs.New(nil), "sns:": sns.New(nil)} {
		for action := range api.Actions {
			if !listed[prefix+action] {
				t.Errorf("requests.txt lacks %s%s", prefix, action)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(operations)) {
		if !listed[id] {
			others = append(others, parseRequest(t, id))
		}
	}
	return append(others, rows...)
}

func parseRequest(t *testing.T, line string) request {
	columns := strings.SplitN(line+"||", "|", 4)
	r := request{operation: strings.TrimSpace(columns[0]), path: map[string]tree{}, query: map[string]tree{}}
	for _, parameter := range strings.FieldsFunc(columns[1], func(c rune) bool { return c == '&' || c == ' ' }) {
		name, value, _ := strings.Cut(parameter, "=")
		if name, inPath := strings.CutPrefix(name, "/"); inPath {
			r.path[name] = value
		} else {
			r.query[name] = value
		}
	}
	if body := strings.TrimSpace(columns[2]); body != "" {
		if err := json.Unmarshal([]byte(body), &r.body); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	return r
}

type result struct{ field, fault, answer string }

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

func (s *service) tryREST(o e2e.Operation, r request) (results []result) {
	for _, match := range pathParameter.FindAllStringSubmatch(o.Path, -1) {
		r.path[match[1]] = cmp.Or[tree](r.path[match[1]], "$"+match[1])
	}
	try := func(field, fault string, path, query tree, body string, header ...string) {
		target := o.Prefix[0] + pathParameter.ReplaceAllStringFunc(o.Path, func(name string) string {
			return url.PathEscape(s.expand(path.(map[string]tree)[strings.Trim(name, "{}")].(string)))
		})
		answer, err := s.client.Do(s.t.Context(), o.Method, target+"?"+s.form(query).Encode(), s.expand(body), header...)
		if err != nil {
			s.t.Fatal(err)
		}
		results = append(results, result{field, fault, outcomeOf(answer)})
	}
	query, body := required(r.query), s.encode(required(r.body))
	try("token", "malformed", r.path, query, body, "X-Auth-Token", "wrong")
	for _, v := range variantsOf(r.path, "", false) {
		if namesAnotherRoute := v.fault == "missing" || v.fault == "empty"; !namesAnotherRoute {
			try("{"+v.field+"}", v.fault, v.tree, query, body)
		}
	}
	for _, v := range variantsOf(r.query, "", false) {
		if waits := v.field == "time_wait" || v.field == "seconds"; !waits || v.fault != "missing" && v.fault != "empty" {
			try("?"+v.field, v.fault, r.path, v.tree, body)
		}
	}
	if r.body != nil {
		for _, wrong := range [][2]string{{"missing", ""}, {"malformed", "{"}, {"array", "[]"}} {
			try("body", wrong[0], r.path, query, wrong[1])
		}
	}
	for _, v := range variantsOf(r.body, "", true) {
		try("."+v.field, v.fault, r.path, query, s.encode(v.tree))
	}
	return results
}

// tryAWS uses the JSON protocol if the request has a body, and otherwise the query protocol.
func (s *service) tryAWS(r request) (results []result) {
	api, action, _ := strings.Cut(r.operation, ":")
	target := ""
	if r.body != nil {
		target = "AmazonSQS." + action
	}
	try := func(field, fault, body string) {
		results = append(results, result{field, fault, outcomeOf(s.callAWS(api, target, body))})
	}
	if r.body != nil {
		try("body", "malformed", "{")
	}
	for _, v := range variantsOf(r.body, "", true) {
		try("."+v.field, v.fault, s.encode(v.tree))
	}
	for _, v := range variantsOf(r.query, "", false) {
		form := s.form(v.tree)
		form.Set("Action", action)
		form.Set("Version", map[string]string{"sqs": "2012-11-05", "sns": aws.SNSVersion}[api])
		try(v.field, v.fault, form.Encode())
	}
	return results
}

func (s *service) form(query tree) url.Values {
	values := make(url.Values)
	for name, value := range query.(map[string]tree) {
		values.Set(name, s.expand(value.(string)))
	}
	return values
}

func (s *service) encode(body tree) string {
	if body == nil {
		return ""
	}
	text, err := json.Marshal(body)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// errorCode matches the code of an error, or of a failed entry of a batch, in each protocol.
var errorCode = regexp.MustCompile(`(?:"__type": ?"[^"#]*#|<Code>|"(?:error_code|Code|code)": ?"?)([\w.]+)`)

// outcomeOf returns the status and the codes of a response.
func outcomeOf(answer e2e.Answer) string {
	outcome := fmt.Sprint(answer.Status)
	code := ""
	if match := errorCode.FindSubmatch(answer.Body); match != nil && string(match[1]) != "null" {
		code = string(match[1])
		outcome += " " + code
	}
	if queryCode, _, _ := strings.Cut(answer.Header.Get("X-Amzn-Query-Error"), ";"); queryCode != "" && queryCode != code {
		outcome += "/" + queryCode
	}
	return outcome
}

// describe writes a line for each field and answer, with the faults that get that answer.
func describe(results []result) string {
	var lines []result
	for _, r := range results {
		i := slices.IndexFunc(lines, func(line result) bool { return line.field == r.field && line.answer == r.answer })
		if i < 0 {
			lines = append(lines, r)
		} else {
			lines[i].fault += ", " + r.fault
		}
	}
	var text strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&text, "\t%s %s: %s\n", line.field, line.fault, line.answer)
	}
	return text.String()
}
