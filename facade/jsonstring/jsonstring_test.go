package jsonstring

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"
)

// compare checks every function against encoding/json, with s as a text and, if it is valid there, as the inside of a literal.
func compare(t *testing.T, s string) {
	t.Helper()
	wantPlain := strings.IndexFunc(s+`"`, func(r rune) bool { return r < ' ' || r > 0x7f || r == '"' || r == '\\' })
	if a, b := Plain(s), Plain([]byte(s)); a != wantPlain || b != wantPlain {
		t.Fatalf("Plain(%q) = %d and %d, want %d", s, a, b, wantPlain)
	}
	for html, appendTo := range map[bool]func([]byte, string) []byte{false: Append, true: AppendHTMLSafe} {
		want := bytes.NewBufferString("prefix")
		e := json.NewEncoder(want)
		e.SetEscapeHTML(html)
		if err := e.Encode(s); err != nil {
			t.Fatal(err)
		}
		if got := string(appendTo([]byte("prefix"), s)) + "\n"; got != want.String() {
			t.Fatalf("%q with HTML escaping %t: got %s, want %s", s, html, got, want)
		}
	}
	for _, literal := range [][]byte{[]byte(`"` + s + `"`), AppendHTMLSafe(nil, s)} {
		var want string
		if json.Unmarshal(literal, &want) != nil || !utf8.Valid(literal) {
			continue
		}
		if got := Unquote(literal); got != want {
			t.Fatalf("Unquote(%s) = %q, want %q", literal, got, want)
		}
	}
}

func TestEveryByteAtEveryOffsetMatchesEncodingJSON(t *testing.T) {
	for c := range 256 {
		for offset := range 19 {
			s := []byte("abcdefghi !#[]~\x7f=;%")
			s[offset] = byte(c)
			compare(t, string(s))
		}
	}
}

func TestRandomTextsMatchEncodingJSON(t *testing.T) {
	parts := []string{
		"a", "plain text", " ", "<", ">", "&", `"`, `\`, "\n", "\x00", "\x7f", "é", "語", "😀", "\u2028", "\u2029", "\ufffd", "\xff", "\xe2\x80",
		`\"`, `\\`, `\/`, `\b`, `\f`, `\n`, `\r`, `\t`, `\u0000`, `\u00e9`, `\uABCD`, `\ufffd`, `\ud83d`, `\uDE00`, `\ud83d\ude00`, "u0041",
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var s strings.Builder
		for range random.IntN(8) {
			s.WriteString(parts[random.IntN(len(parts))])
		}
		compare(t, s.String())
	}
}
