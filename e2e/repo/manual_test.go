package repo

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"dms/tenancy"

	"github.com/google/go-cmp/cmp"
	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

// markdownPages returns the text of every Markdown file by its path.
func markdownPages(t *testing.T, files fs.FS) map[string]string {
	t.Helper()
	pages := make(map[string]string)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "node_modules" || d.Name() == "target" || d.Name()[0] == '.'):
			return fs.SkipDir
		case path.Ext(name) != ".md":
			return nil
		}
		content, err := fs.ReadFile(files, name)
		pages[name] = string(content)
		return err
	})
	if err != nil || pages["README.md"] == "" {
		t.Fatalf("read %d pages, want at least README.md: %v", len(pages), err)
	}
	return pages
}

var notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)

// linksAndAnchors returns a page's link targets, and its heading anchors as GitHub derives them.
func linksAndAnchors(page string) (links, anchors []string) {
	source := []byte(page)
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	_ = ast.Walk(root, func(node ast.Node, entering bool) (ast.WalkStatus, error) { // never fails
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := node.(type) {
		case *ast.Link:
			links = append(links, string(n.Destination))
		case *ast.Image:
			links = append(links, string(n.Destination))
		case *ast.Heading:
			title := notInAnchor.ReplaceAllString(strings.ToLower(string(n.Lines().Value(source))), "")
			anchors = append(anchors, strings.ReplaceAll(title, " ", "-"))
		}
		return ast.WalkContinue, nil
	})
	return links, anchors
}

const manualIndex = "deploy/docs/README.md"

// linkProblems reports broken relative links, and pages of the manual that its index does not link to.
func linkProblems(t *testing.T, files fs.FS) (problems []string) {
	t.Helper()
	links, headings, indexed := make(map[string][]string), make(map[string]bool), make(map[string]bool)
	for name, page := range markdownPages(t, files) {
		var anchors []string
		links[name], anchors = linksAndAnchors(page)
		for _, anchor := range anchors {
			headings[name+"#"+anchor] = true
		}
	}
	for name := range links {
		for _, link := range links[name] {
			if strings.Contains(link, "://") {
				continue
			}
			file, anchor, _ := strings.Cut(link, "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if name == manualIndex || name == "README.md" && target == manualIndex {
				indexed[target] = true
			}
			if _, err := fs.Stat(files, target); err != nil || anchor != "" && !headings[target+"#"+anchor] {
				problems = append(problems, fmt.Sprintf("%s: broken link %s", name, link))
			}
		}
	}
	for name := range links {
		if strings.HasPrefix(name, "deploy/docs/") && !indexed[name] {
			problems = append(problems, name+": not linked from the index")
		}
	}
	return problems
}

func TestDocLinksResolve(t *testing.T) {
	t.Parallel()
	for _, problem := range linkProblems(t, os.DirFS(moduleRoot(t))) {
		t.Error(problem)
	}
}

func TestDocLinkCheckFindsMistakes(t *testing.T) {
	t.Parallel()
	got := linkProblems(t, fstest.MapFS{
		"README.md":        {Data: []byte("# Top\n[ok](#top) [ok](deploy/docs/README.md) [ok](deploy/docs/b.md) `[code](x)` ![bad](b.png) [bad](deploy/docs/a.md#comment)\n")},
		manualIndex:        {Data: []byte("[ok](a.md#from-010)\n")},
		"deploy/docs/a.md": {Data: []byte("## From `0.1.0`\n[ok](../../README.md)\n```sh\n# comment\n```\n")},
		"deploy/docs/b.md": {Data: []byte("# Orphan\n")},
	})
	want := []string{
		"README.md: broken link b.png",
		"README.md: broken link deploy/docs/a.md#comment",
		"deploy/docs/b.md: not linked from the index",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

// The references are generated from the code, so this checks the other pages against the code.
func TestDocsNameOnlyExistingCodesMetricsAndSettings(t *testing.T) {
	t.Parallel()
	pages := markdownPages(t, os.DirFS(moduleRoot(t)))
	for reference, pattern := range map[string]string{
		"errors.md":        `DMS\.\d+`,
		"metrics.md":       `dms_(node|group|queue|project|monitor|alarm)_\w+`,
		"configuration.md": `(api|admin|cluster|disk|tenants|queues|limits|audit|console|monitoring|targets|stop|log)\.[a-z_.]{4,}`,
	} {
		known, names := pages["deploy/docs/reference/"+reference], regexp.MustCompile("`"+pattern+"`")
		for page, content := range pages {
			if !strings.HasPrefix(page, "deploy/docs/") || strings.Contains(page, "/development/") {
				continue
			}
			for _, name := range names.FindAllString(content, -1) {
				if !strings.Contains(known, strings.Trim(name, "`")) {
					t.Errorf("%s names %s, which is not in %s", page, name, reference)
				}
			}
		}
	}
}

func TestDocumentedRolesMatchTheCode(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../deploy/docs/reference/permissions.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, role := range []tenancy.Role{tenancy.Viewer, tenancy.Producer, tenancy.Consumer, tenancy.Manager, tenancy.Operator} {
		var allowed []string
		for p := tenancy.Observe; p <= tenancy.Inspect; p++ {
			if role.Allows(p) {
				allowed = append(allowed, "`"+p.String()+"`")
			}
		}
		if row := fmt.Sprintf("| `%s` | %s |\n", role, strings.Join(allowed, ", ")); !strings.Contains(string(page), row) {
			t.Errorf("permissions.md lacks the row %s", row)
		}
	}
}
