//go:build compat

package e2e

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/tenancy/base/testkit"

	"github.com/google/go-cmp/cmp"
)

// followTutorial runs the tutorial with the programs of one language. Only the queue names differ, so that all can run at once.
func followTutorial(c checkout, endpoint, language string) {
	t, queue := c.t, "thumbnails-"+language
	block := func(page, mark string) string {
		return strings.ReplaceAll(markedBlock(t, "docs/tutorial/"+page, mark), "thumbnails", queue)
	}
	c.shell("find deploy/examples/tutorial -type f -exec sed -i s/thumbnails/" + queue + "/ {} +")
	commands := make(map[string]string)
	for _, step := range []string{"producer", "worker", "fixed worker"} {
		commands[step] = block("README.md", "run: "+step)
	}
	if language != "python" {
		producer, worker, _ := strings.Cut(strings.TrimSpace(block("languages.md", "run: "+language)), "\n")
		commands = map[string]string{"producer": producer, "worker": worker, "fixed worker": worker + " gif"}
	}
	installTutorialSDK(c, language)
	setup := block("README.md", "run: setup")
	c.shell(setup)
	credentials, _, _ := strings.Cut(setup, "\n")
	cli := func(script string) string { return c.shell(credentials + "\n" + script) }
	proxy := newLossyProxy(t, endpoint)
	viaProxy := credentials + "\nDMS_ENDPOINT=" + proxy.url + " AWS_ENDPOINT_URL=" + proxy.url + "\nexec "

	producer := commands["producer"]
	arguments := strings.Fields(producer)
	images := arguments[len(arguments)-3:]
	c.shell(viaProxy + producer)
	if sends := proxy.sends.Load(); sends < 4 {
		t.Errorf("the producer sent %d requests, want three and a retry", sends)
	}
	c.shell(viaProxy + producer)
	if got := cli("dms message list " + queue + ".fifo -o json | jq length"); got != "3\n" {
		t.Fatalf("the queue has %q messages after a retry and a second run, want 3", got)
	}

	// work runs a worker until its output has count lines with the text, and then stops it.
	work := func(step, text string, count int, stop os.Signal) {
		t.Helper()
		want := strings.NewReplacer("cat.png", images[0], "dog.gif", images[1], "owl.png", images[2]).Replace(block("README.md", "output: "+step))
		worker, output := c.command(viaProxy + commands[step])
		if err := worker.Start(); err != nil {
			t.Fatal(err)
		}
		testkit.WaitWithin(t, 3*time.Minute, func() (string, bool) {
			got := output.String()
			return got, strings.Count(got, text) >= count && strings.Count(got, "resizing") >= strings.Count(want, "resizing")
		})
		if err := errors.Join(worker.Process.Signal(stop), worker.Wait()); err != nil {
			t.Fatalf("stop the %s: %v\n%s", step, err, output)
		}
		got := jvmOptionsNote.ReplaceAllString(output.String(), "")
		if diff := cmp.Diff(slices.Sorted(strings.Lines(want)), slices.Sorted(strings.Lines(got))); diff != "" {
			t.Fatalf("output of the %s (-page +program):\n%s", step, diff)
		}
	}
	work("worker", "failed", 3, os.Interrupt)
	waitFor(t, func() (bool, string) {
		got := cli(block("README.md", "run: inspect"))
		return strings.Contains(got, images[1]) && !strings.Contains(got, ".png"), got
	})
	cli(block("README.md", "run: redrive"))
	work("fixed worker", "resizing", 1, syscall.SIGTERM) // the signal arrives during the job

	if proxy.extensions.Load() == 0 {
		t.Error("the worker never extended a visibility timeout")
	}
	got := cli(`dms api GET "/queues/$(dms queue show ` + queue + `.fifo -o json | jq -r .id)/groups?include_outcomes=true" |
		jq -c '.groups[].outcomes | {backlog, acknowledged, dead_lettered, redriven: .redriven.acknowledged}'`)
	if want := `{"backlog":0,"acknowledged":2,"dead_lettered":1,"redriven":1}` + "\n"; got != want {
		t.Errorf("the outcomes are %s, want %s", got, want)
	}
}

// The JVM announces the options that the sandbox sets.
var jvmOptionsNote = regexp.MustCompile(`NOTE: Picked up JDK_JAVA_OPTIONS.*\n`)

// installTutorialSDK provides the language's SDK from the dependencies of the other client tests.
func installTutorialSDK(c checkout, language string) {
	switch language {
	case "go", "java":
		// The build runs outside the sandbox, because it needs the caches of Go or Maven.
		build := exec.CommandContext(c.t.Context(), "sh", "-euc", markedBlock(c.t, "docs/tutorial/languages.md", "run: build "+language))
		build.Dir = c.home
		if out, err := build.CombinedOutput(); err != nil {
			c.t.Fatalf("build the tutorial: %v\n%s", err, out)
		}
	case "javascript":
		installJavaScript(c.t)
		c.env = append(c.env, "NODE_NO_WARNINGS=1") // the SDK warns about Node 20
		c.run("javascript", "sh", "-euc", `ln -s "$PWD/node_modules" "$0"`, filepath.Join(c.home, "deploy/examples/tutorial/javascript"))
	}
}

// lossyProxy replaces the response to the first stored send with a 503, and counts successful requests.
type lossyProxy struct {
	url               string
	sends, extensions atomic.Int32
}

func newLossyProxy(t *testing.T, endpoint string) *lossyProxy {
	target, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	p, forward := &lossyProxy{}, httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has gone
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		forward.ServeHTTP(response, r)
		switch {
		case response.Code >= 300:
		case sendBody.Match(body) && p.sends.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case extensionBody.Match(body):
			p.extensions.Add(1)
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w) // fails only if the client has gone
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// These match the request bodies of REST and of both SQS protocols.
var (
	sendBody      = regexp.MustCompile(`MessageBody|"body"`)
	extensionBody = regexp.MustCompile(`(VisibilityTimeout|ack_wait)\W+10\b`)
)
