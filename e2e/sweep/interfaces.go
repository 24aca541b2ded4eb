package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"dms/e2e"
	"dms/tenancy/auth/accesskey"
)

// This file calls the service through each of its interfaces. Requests go to random nodes, and none is retried.

const region = "local-1"

func (r *run) endpoint() string { return "http://" + r.Nodes[rand.IntN(len(r.Nodes))].Address }

// body returns the body of a successful response.
func (r *run) body(what string, a e2e.Answer, err error) []byte {
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("%s: %v", what, a)
	}
	if r.check(err); err != nil {
		return nil
	}
	return a.Body
}

// rest calls a route below the project, and decodes the response unless into is nil.
func (r *run) rest(method, path, body string, into any) []byte {
	p := r.Projects[r.project]
	a, err := e2e.NewClient(r.endpoint()+"/v2/"+p.ID, p.Token, r.transport).Do(r.ctx, method, path, body)
	response := r.body(method+" "+path, a, err)
	if into != nil && r.ok() {
		r.check(json.Unmarshal(response, into))
	}
	return response
}

// sqs calls an action with the members of a JSON object.
func (r *run) sqs(action, members string, args ...any) []byte {
	header := http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}
	return r.signed("sqs", action, header, fmt.Appendf(nil, "{"+members+"}", args...))
}

// sns calls an action with names and values in turn.
func (r *run) sns(action string, pairs ...string) []byte {
	form := url.Values{"Action": {action}, "Version": {"2010-03-31"}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return r.signed("sns", action, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, []byte(form.Encode()))
}

func (r *run) signed(api, action string, header http.Header, body []byte) []byte {
	var a e2e.Answer
	req, err := http.NewRequestWithContext(r.ctx, http.MethodPost, r.endpoint()+"/", bytes.NewReader(body))
	if err == nil {
		req.Header = header
		err = accesskey.SignAmazon(req, body, r.Projects[r.project].Key, accesskey.Secret(r.Secret), region, api, time.Now())
	}
	if err == nil {
		a, err = e2e.NewClient("", "", r.transport).Send(req)
	}
	return r.body(action, a, err)
}

// cli runs a command in the job's folder, and returns its output. Its AWS credentials are those of the second project.
func (r *run) cli(input string, args ...string) []byte {
	p := r.Projects[r.project]
	cmd := exec.CommandContext(r.ctx, r.binary, args...)
	cmd.Env = []string{
		"HOME=" + r.folder, "DMS_ENDPOINT=" + r.endpoint(), "DMS_PROJECT_ID=" + p.ID, "DMS_TOKEN=" + p.Token,
		"AWS_ACCESS_KEY_ID=" + r.Projects[1].Key, "AWS_SECRET_ACCESS_KEY=" + r.Secret, "AWS_REGION=" + region, "AWS_EC2_METADATA_DISABLED=true",
	}
	var problems bytes.Buffer
	cmd.Dir, cmd.Stdin, cmd.Stderr = r.folder, strings.NewReader(input), &problems
	out, err := cmd.Output()
	if err != nil {
		r.fail(fmt.Errorf("dms %s: %w: %.600s", strings.Join(args, " "), err, &problems))
	}
	return out
}

// command returns the timed part of a job that runs a command.
func (r *run) command(args ...string) func() { return func() { r.cli("", args...) } }

func (r *run) file(name string) []byte {
	content, err := os.ReadFile(filepath.Join(r.folder, name))
	r.check(err)
	return content
}

// first returns the first value of a field of a JSON response.
func first(response []byte, name string) string { return append(e2e.Fields(response, name), "")[0] }

// element returns the text of the first element with a name in an XML response.
func element(response []byte, name string) string {
	_, rest, _ := strings.Cut(string(response), "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return text
}

// list joins n elements of a JSON array.
func list(n int, element func(i int) string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = element(i)
	}
	return strings.Join(all, ",")
}

func count(text []byte, part string) int { return bytes.Count(text, []byte(part)) }
