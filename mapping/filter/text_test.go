package filter

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"dms/mapping/domain"
)

// encoders write a text as a JSON string, as producers in several languages do.
var encoders = map[string]func(string) string{
	"Go":         func(s string) string { out, _ := json.Marshal(s); return string(out) },
	"JavaScript": func(s string) string { return units(s, func(uint16) bool { return false }, `\u%04x`) },
	"Python":     func(s string) string { return units(s, func(u uint16) bool { return u > 0x7e }, `\u%04x`) },
	"PHP": func(s string) string {
		return strings.ReplaceAll(units(s, func(u uint16) bool { return u > 0x7e }, `\u%04x`), "/", `\/`)
	},
	"all escaped": func(s string) string { return units(s, func(uint16) bool { return true }, `\u%04X`) },
}

// units writes UTF-16 units for which escape holds, and those that must be, as escapes.
func units(s string, escape func(uint16) bool, as string) string {
	var b strings.Builder
	for _, r := range s {
		for _, u := range utf16.Encode([]rune{r}) {
			switch {
			case u < ' ' || escape(u):
				fmt.Fprintf(&b, as, u)
			case u == '"' || u == '\\':
				b.WriteString(`\` + string(rune(u)))
			case !utf16.IsSurrogate(rune(u)):
				b.WriteRune(r)
			case u < 0xdc00: // the first half stands for both
				b.WriteRune(r)
			}
		}
	}
	return `"` + b.String() + `"`
}

func finds(t *testing.T, body, text string) bool {
	t.Helper()
	f, err := Compile(domain.Search{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	got, err := f.Matches(t.Context(), Message{Payload: []byte(`{"body":` + body + `}`)})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestTextIsFoundAsItReads(t *testing.T) {
	for _, c := range []struct {
		body, text string
		want       bool
	}{
		{`{"city":"M\u00fcnchen"}`, "münchen", true},
		{`{"city":"M\u00DCNCHEN"}`, "münchen", true},
		{`{"gr\u00f6\u00dfe":1}`, "größe", true},
		{`{"url":"https:\/\/example.com\/a"}`, "https://example.com/a", true},
		{`{"said":"a \"word\""}`, `a "word"`, true},
		{`{"path":"C:\\new"}`, `c:\new`, true},
		{`{"mood":"\ud83c\udf89"}`, "🎉", true},
		{`{"half":"\ud83c x"}`, "\ufffd x", true},
		{`{"lines":"one\ntwo"}`, "one\ntwo", true},
		{`{"city":"M\u00fcnchen"}`, `m\u00fcnchen`, true},   // as it is written
		{`"{\"city\":\"M\\u00fcnchen\"}"`, "münchen", true}, // JSON that was sent as a text
		{`"C:\\u0041"`, "c:a", false},                       // no JSON
		{`{"city":"M\u00fcnchen"}`, "munchen", false},
		{`{"path":"C:\\u0041"}`, "c:a", false}, // an escaped backslash
	} {
		if got := finds(t, c.body, c.text); got != c.want {
			t.Errorf("%s holds %q: %t, want %t", c.body, c.text, got, c.want)
		}
	}
}

func FuzzTextIsFoundWhoeverWroteIt(f *testing.F) {
	for _, s := range []string{"München", `a "b" \ c`, "https://x/y", "🎉\u2028\x00\x7f", `\u00fc`, "<&>", "İıẞ"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if text == "" || len(text) > domain.MaxSearchText || !utf8.ValidString(text) {
			return
		}
		for name, encode := range encoders {
			word := encode(text)
			if !json.Valid([]byte(word)) {
				t.Fatalf("%s writes %q as %s", name, text, word)
			}
			for _, body := range []string{word, `{"a":[` + word + `]}`, `{` + word + `:1}`, encode(`{"a":` + word + `}`)} {
				if !finds(t, body, text) {
					t.Errorf("%s: %q is not found in %s", name, text, body)
				}
			}
		}
	})
}

func BenchmarkText(b *testing.B) {
	for name, note := range map[string]string{"plain": "nothing to see here", "escaped": `nothing to s\u00e9e h\u00e9re`} {
		b.Run(name, func(b *testing.B) {
			f, err := Compile(domain.Search{Text: "urgent"})
			if err != nil {
				b.Fatal(err)
			}
			m := Message{Payload: []byte(`{"body":{"notes":["` + strings.Repeat(note+`","`, 40) + `"]}}`)}
			b.ReportAllocs()
			b.SetBytes(int64(len(m.Payload)))
			for b.Loop() {
				if got, err := f.Matches(b.Context(), m); got || err != nil {
					b.Fatal(got, err)
				}
			}
		})
	}
}
