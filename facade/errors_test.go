package facade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"dms/facade/apierror"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

// codes returns every constant of type errcode.Code, read from its source.
func codes(t *testing.T) map[errcode.Code]bool {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../tenancy/base/errcode/error.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[errcode.Code]bool)
	for _, decl := range file.Decls {
		gen, ok := decl.(*ast.GenDecl)
		if !ok || gen.Tok != token.CONST {
			continue
		}
		for _, spec := range gen.Specs {
			value, ok := spec.(*ast.ValueSpec)
			if !ok {
				continue
			}
			typ, ok := value.Type.(*ast.Ident)
			if !ok || typ.Name != "Code" || len(value.Values) != 1 {
				t.Fatalf("constant %v is not written as a Code with a value", value.Names)
			}
			text, err := strconv.Unquote(value.Values[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			all[errcode.Code(text)] = true
		}
	}
	if len(all) < 40 {
		t.Fatalf("found only %d codes", len(all))
	}
	return all
}

func TestEveryCodeIsPublishedOnce(t *testing.T) {
	missing := codes(t)
	seen := make(map[errcode.Code]bool)
	for _, row := range apierror.Rows() {
		if seen[row.Code] {
			t.Errorf("code %s has two rows", row.Code)
		}
		seen[row.Code] = true
		if !missing[row.Code] {
			t.Errorf("row %s has no code", row.Code)
		}
		delete(missing, row.Code)
	}
	for code := range missing {
		t.Errorf("code %s has no row", code)
	}
}

func TestErrorTable(t *testing.T) {
	var b strings.Builder
	for _, row := range apierror.Rows() {
		fmt.Fprintf(&b, "%-27s %d %-12s %s\n", row.Code, row.Status, row.Text(), row.Message)
	}
	golden(t, "errors.golden", b.String())
}

func TestEveryErrorIsFiveStrings(t *testing.T) {
	for _, row := range apierror.Rows() {
		for _, err := range []error{
			&errcode.Error{Code: row.Code},
			errcode.Wrap(row.Code, errors.New("secret cause")),
			errcode.Errorf(row.Code, "quote \" and \x00 and \xff and ünï"),
			fmt.Errorf("outer: %w", errcode.Errorf(row.Code, "inner")),
		} {
			rec := httptest.NewRecorder()
			req := httptest.NewRequest(http.MethodGet, "/", nil)
			req.Header.Set("X-Request-Id", "r-12345678")
			Reject(rec, req, err)

			if rec.Code != row.Status {
				t.Errorf("%v: status %d, want %d", err, rec.Code, row.Status)
			}
			var body map[string]string
			if err := json.Unmarshal(rec.Body.Bytes(), &body); err != nil {
				t.Fatalf("%s: not an object of strings: %v", rec.Body, err)
			}
			if len(body) != 5 || body["error_msg"] == "" || body["error_msg"] != body["message"] || body["request_id"] != "r-12345678" {
				t.Errorf("the body is %s", rec.Body)
			}
			if body["error_code"] != row.Text() || !strings.HasSuffix(row.Text(), strings.TrimPrefix(body["code"], "APIGW.")) {
				t.Errorf("the codes are %q and %q, want %q", body["error_code"], body["code"], row.Text())
			}
			if strings.Contains(rec.Body.String(), "secret") || strings.Contains(rec.Body.String(), "outer") {
				t.Errorf("the body shows what only operators may see: %s", rec.Body)
			}
			retry := row.Status == 429 || row.Status == 503
			if got := rec.Header().Get("Retry-After") != ""; got != retry {
				t.Errorf("%s: Retry-After given: %v, want %v", row.Code, got, retry)
			}
		}
	}
}

func TestErrorsWithoutCodeAreTranslated(t *testing.T) {
	for _, c := range []struct {
		err  error
		want errcode.Code
	}{
		{errors.New("disk on fire"), errcode.Internal},
		{&errcode.Error{Code: "not a code", Message: "hidden"}, errcode.Internal},
		{fmt.Errorf("ask: %w", context.DeadlineExceeded), errcode.Unavailable},
		{context.Canceled, errcode.Unavailable},
	} {
		row, message := apierror.Lookup(c.err)
		if row.Code != c.want || message != row.Message {
			t.Errorf("%v becomes %s %q, want %s with its own message", c.err, row.Code, message, c.want)
		}
	}
}

func TestPublishedNumbersThatClientsKnow(t *testing.T) {
	got := make(map[errcode.Code]string)
	for _, code := range []errcode.Code{
		errcode.QueueExists, errcode.GroupExists, errcode.QueueNotFound, errcode.GroupNotFound, errcode.MessageTooBig, errcode.BadMessageTagMatch,
		errcode.TooManyRequests, errcode.SignatureBad, errcode.ProjectMismatch, errcode.HandleInvalid, errcode.HandleOfOther, errcode.HandleOfOtherKind, errcode.TagNotFound,
	} {
		row, _ := apierror.Lookup(&errcode.Error{Code: code})
		got[code] = fmt.Sprint(row.Status, " ", row.Text(), " ", row.LegacyText())
	}
	want := map[errcode.Code]string{
		errcode.QueueExists: "400 DMS.10240017 10240017", errcode.GroupExists: "400 DMS.10240018 10240018",
		errcode.QueueNotFound: "404 DMS.10240401 10240401", errcode.GroupNotFound: "404 DMS.10240405 10240405",
		errcode.MessageTooBig: "400 DMS.10540011 10540011", errcode.BadMessageTagMatch: "400 DMS.10550035 10550035",
		errcode.TooManyRequests: "429 DMS.10240407 10240407", errcode.SignatureBad: "401 APIGW.0301 APIGW.0301",
		errcode.ProjectMismatch: "401 DMS.10240104 10240104", errcode.HandleInvalid: "400 DMS.10542209 10542209",
		errcode.HandleOfOther: "400 DMS.10540004 10540004", errcode.HandleOfOtherKind: "400 DMS.10542205 10542205",
		errcode.TagNotFound: "404 DMS.10240426 10240426",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("numbers (-want +got):\n%s", diff)
	}
}
