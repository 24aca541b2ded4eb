package deploy

import (
	"bytes"
	_ "embed" // for go:embed
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/parser"
)

//go:embed docs/operations/runbook.md
var runbookText string

// RunbookPath is the URL path of the runbook, to which alerts link.
const RunbookPath = "/runbook"

var linkToFile = regexp.MustCompile(`\[([^\]]+)\]\([^)#][^)]*\)`)

// runbookPage renders the runbook as HTML, without links to other documentation files, which the node does not serve.
var runbookPage = sync.OnceValues(func() ([]byte, error) {
	text := linkToFile.ReplaceAllStringFunc(runbookText, func(link string) string {
		if strings.Contains(link, "](http") {
			return link
		}
		return linkToFile.ReplaceAllString(link, "$1")
	})
	var b bytes.Buffer
	b.WriteString(`<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>DMS: runbook</title>` +
		`<style>body{font:1rem/1.5 system-ui,sans-serif;max-width:44rem;margin:2rem auto;padding:0 1rem}:target{background:#ffe9a8;color:#000}</style>`)
	if err := goldmark.New(goldmark.WithParserOptions(parser.WithAutoHeadingID())).Convert([]byte(text), &b); err != nil {
		return nil, fmt.Errorf("the runbook: %w", err)
	}
	return b.Bytes(), nil
})

// ServeRunbook responds with the runbook as a web page.
func ServeRunbook(w http.ResponseWriter, _ *http.Request) {
	page, err := runbookPage()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	_, _ = w.Write(page) // fails only if the client has disconnected
}
