package push

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"html"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/mapping/domain"
)

const (
	// maxExcerpt limits the text of a response, in bytes.
	maxExcerpt = 512
	// fragment is how many consecutive characters of a secret identify it, so that a shortened or wrapped echo is hidden too.
	fragment = 8
	// maxEscapes is how many layers of escapes are removed, as in a URL inside JSON inside HTML.
	maxEscapes = 3

	hiddenText = "[hidden]"
)

// Excerpt returns the start of a response as one printable line, without the request's secrets in the encodings that DESIGN.md lists.
func Excerpt(request domain.PushRequest, response domain.PushResponse) string {
	var p patterns
	for _, secret := range secretsOf(request, response) {
		p.addSecret(secret)
	}
	body := response.Body
	hidden := make([]bool, len(body))
	view := make([]unit, len(body))
	for i, b := range body {
		view[i] = unit{b, i, i + 1}
	}
	end := len(body)
	for layer := 0; ; layer++ {
		letters := alphanumerics(view)
		p.mark(view, hidden)
		p.mark(letters, hidden)
		if response.Cut && len(letters) > 0 { // the end may be the start of a secret, and too short to be recognized
			end = min(end, letters[max(len(letters)-fragment+1, 0)].from)
		}
		decoded := unescape(view)
		if layer == maxEscapes || len(decoded) == len(view) {
			break
		}
		view = decoded
	}
	hideWholeWords(body, hidden)
	return printable(body[:end], hidden, response.Cut)
}

// secretsOf returns the values that grant access to an endpoint, and the parts of them that the endpoint may quote alone.
func secretsOf(request domain.PushRequest, response domain.PushResponse) []string {
	credentials := request.Header["Authorization"]
	if scheme, rest, ok := strings.Cut(credentials, " "); ok && len(scheme) <= 10 && !strings.ContainsFunc(scheme, func(r rune) bool { return !unicode.IsLetter(r) }) {
		credentials = strings.TrimSpace(rest)
	}
	key, _ := strings.CutPrefix(string(request.Secret), "whsec_")
	all := append(strings.Fields(strings.ReplaceAll(response.Signature, "v1,", "")), credentials, string(request.Secret), decodeBase64(key))
	if login := decodeBase64(credentials); login != "" {
		all = append(all, login)
		// A short user name is no secret, and a short password is a placeholder beside an API key.
		user, password, _ := strings.Cut(login, ":")
		if len(password) >= 4 {
			all = append(all, password)
		}
		if len(password) < 4 && len(user) >= 4 {
			all = append(all, user)
		}
	}
	u, err := url.Parse(request.URL)
	if err != nil {
		return all
	}
	for pair := range strings.SplitSeq(u.RawQuery, "&") {
		value := pair[strings.IndexByte(pair, '=')+1:]
		if decoded, _ := url.PathUnescape(value); len(value) >= 6 {
			all = append(all, value, decoded)
		}
	}
	for segment := range strings.SplitSeq(u.Path, "/") {
		if len(segment) >= 16 && strings.ContainsAny(segment, "0123456789") { // probably a token
			all = append(all, segment)
		}
	}
	return all
}

// decodeBase64 returns "" for other text.
func decodeBase64(text string) string {
	decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=\r\n"))
	if err != nil {
		return ""
	}
	return string(decoded)
}

// unit is one byte of decoded text, and the range of the body that it came from.
type unit struct {
	b        byte
	from, to int
}

// patterns are folded texts that must not be shown.
type patterns struct {
	fragments map[string]bool
	short     []string
}

func (p *patterns) addSecret(secret string) {
	if secret == "" {
		return
	}
	p.add(fold(secret))
	forms := []string{secret, hex.EncodeToString([]byte(secret)), fmt.Sprint([]byte(secret))}
	for skip := range min(3, len(secret)) { // base64 depends on the secret's position in the encoded text
		whole := secret[skip:]
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(whole[:len(whole)/3*3])))
	}
	for _, form := range forms {
		// Encodings differ mostly in punctuation, so letters and digits alone match all their variants.
		letters := slices.DeleteFunc([]byte(form), func(b byte) bool { return !isAlphanumeric(b) })
		if len(letters) >= 4 {
			p.add(fold(string(letters)))
		}
	}
}

func (p *patterns) add(text string) {
	if len(text) < fragment {
		p.short = append(p.short, text)
		return
	}
	if p.fragments == nil {
		p.fragments = make(map[string]bool)
	}
	for i := range len(text) - fragment + 1 {
		p.fragments[text[i:i+fragment]] = true
	}
}

// mark hides the ranges of the body where view has a pattern.
func (p *patterns) mark(view []unit, hidden []bool) {
	text := fold(textOf(view))
	hide := func(start, n int) {
		for i := view[start].from; i < view[start+n-1].to; i++ {
			hidden[i] = true
		}
	}
	for i := range len(text) {
		if i+fragment <= len(text) && p.fragments[text[i:i+fragment]] {
			hide(i, fragment)
		}
		for _, short := range p.short {
			if strings.HasPrefix(text[i:], short) {
				hide(i, len(short))
			}
		}
	}
}

// fold ignores the case of ASCII letters, and the difference between a space and its "+" in a form. It keeps the length.
func fold(text string) string {
	folded := []byte(text)
	for i, b := range folded {
		if 'A' <= b && b <= 'Z' {
			folded[i] += 'a' - 'A'
		} else if b == '+' {
			folded[i] = ' '
		}
	}
	return string(folded)
}

func textOf(view []unit) string {
	text := make([]byte, len(view))
	for i, u := range view {
		text[i] = u.b
	}
	return string(text)
}

func isAlphanumeric(b byte) bool { return '0' <= b && b <= '9' || 'a' <= b|0x20 && b|0x20 <= 'z' }

func alphanumerics(view []unit) []unit {
	return slices.DeleteFunc(slices.Clone(view), func(u unit) bool { return !isAlphanumeric(u.b) })
}

// unescape removes one layer of the escapes of URLs, HTML, JSON and string literals.
func unescape(view []unit) (decoded []unit) {
	text := textOf(view)
	for i := 0; i < len(text); {
		value, n := leadingEscape(text[i:])
		for _, b := range []byte(value) {
			decoded = append(decoded, unit{b, view[i].from, view[i+n-1].to})
		}
		i += n
	}
	return decoded
}

// leadingEscape returns the value and the length of the escape at the start of text, or else its first byte.
func leadingEscape(text string) (value string, n int) {
	switch {
	case text[0] == '%' && len(text) >= 3:
		if b, err := hex.DecodeString(text[1:3]); err == nil {
			return string(b), 3
		}
	case text[0] == '&':
		if n = strings.IndexByte(text[:min(len(text), 12)], ';') + 1; n > 0 && !strings.Contains(text[1:n], "&") {
			if value = html.UnescapeString(text[:n]); len(value) <= utf8.UTFMax && value != text[:n] {
				return value, n
			}
		}
	case text[0] == '\\' && len(text) >= 2:
		r, multibyte, rest, err := strconv.UnquoteChar(text, 0)
		switch {
		case err == nil && multibyte:
			return string(r), len(text) - len(rest)
		case err == nil:
			return string([]byte{byte(r)}), len(text) - len(rest)
		case !isAlphanumeric(text[1]):
			return text[1:2], 2
		}
	}
	return text[:1], 1
}

// hideWholeWords extends hidden ranges over the adjacent characters of a token, which encode the edges of a secret.
func hideWholeWords(body []byte, hidden []bool) {
	inToken := func(i int) bool { return isAlphanumeric(body[i]) || strings.IndexByte("+/_-%\x00", body[i]) >= 0 }
	for i := 1; i < len(body); i++ {
		hidden[i] = hidden[i] || hidden[i-1] && (inToken(i) || body[i] == '=')
	}
	for i := len(body) - 2; i >= 0; i-- {
		hidden[i] = hidden[i] || hidden[i+1] && inToken(i)
	}
}

// printable replaces the hidden ranges, joins the lines, drops the characters that could control a terminal, and limits the length.
func printable(body []byte, hidden []bool, cut bool) string {
	const more = "…"
	var text []byte
	for i, size := 0, 0; i < len(body); i += size {
		var r rune
		var next string
		switch r, size = utf8.DecodeRune(body[i:]); {
		case slices.Contains(hidden[i:i+size], true):
			if !strings.HasSuffix(string(text), hiddenText) {
				next = hiddenText
			}
		case unicode.IsSpace(r):
			if len(text) > 0 && text[len(text)-1] != ' ' {
				next = " "
			}
		case unicode.IsPrint(r):
			next = string(r)
		}
		if len(text)+len(next) > maxExcerpt-len(more) {
			cut = true
			break
		}
		text = append(text, next...)
	}
	excerpt := strings.TrimSpace(string(text))
	if cut && excerpt != "" {
		excerpt += more
	}
	return excerpt
}
