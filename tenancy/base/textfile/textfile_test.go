package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
)

func TestReadKeepsTheValue(t *testing.T) {
	for _, value := range []string{"whsec_YSBrZXk+/w==", "two  wörds", `"quoted"`, "$2b$12$abcdef", "$AbC123", "a${b}c", "%41%", "x"} {
		intact, _ := testkit.SavedFiles(value)
		for name, file := range intact {
			if got, err := Read(strings.NewReader(file), 100); string(got) != value || err != nil {
				t.Errorf("%s: got %q, %v, want %q", name, got, err, value)
			}
		}
	}
}

func TestReadRejectsLostValues(t *testing.T) {
	_, broken := testkit.SavedFiles("canary canary")
	for _, file := range []string{"canary\xe9", strings.Repeat("canary", 20), "$HOOK_SECRET", `"${A:-canary}"`, "${{ secrets.A }}", "$(cat a)", "$env:A"} {
		broken[file] = file
	}
	for name, file := range broken {
		if _, err := Read(strings.NewReader(file), 100); err == nil || strings.Contains(err.Error(), "canary") {
			t.Errorf("%q: got %v, want an error without the content", name, err)
		}
	}
}

func TestReadPEMLosesNoCertificate(t *testing.T) {
	a, b := string(certtest.NewAuthority(t).PEM()), string(certtest.NewAuthority(t).PEM())
	intact, broken := testkit.SavedFiles(a + b)
	broken["truncated"], broken["corrupt"] = a+b[:100], a[:50]+"?"+a[51:]+b
	broken["UTF-16 appended"] = a + intact["UTF-16LE"]
	intact["concatenated with BOMs"], intact["without a line break"] = "\ufeff"+a+"\ufeff"+b, strings.TrimSpace(a)+b
	intact["Latin-1 comment"], intact["CR"] = "# Autorit\xe9\n"+a+b, strings.ReplaceAll(a+b, "\n", "\r")
	for name, file := range intact {
		if got, err := ReadPEM(strings.NewReader(file)); !strings.HasSuffix(strings.ReplaceAll(string(got), "\n\n", "\n")+"\n", a+b) || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	for name, file := range broken {
		if got, err := ReadPEM(strings.NewReader(file)); err == nil && bytes.Contains(got, []byte(pemBegin)) {
			t.Errorf("%s: a part of the file was accepted", name)
		}
	}
}

func TestCheckValue(t *testing.T) {
	for value, want := range map[string]string{
		`Digest a="b"`: "<nil>", strings.Repeat("A", 64) + "\nAA==": "<nil>", "# note\na": "several lines", `"a"`: "quotes", "“a”": "quotes", "a\u200b": "invisible",
	} {
		if err := CheckValue(value); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", value, err, want)
		}
	}
}
