package yamlfile

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
)

// scanner finds the same tokens as the library's scanner, but stores none. Where the library reports a syntax error the two may
// disagree, because the library stops there. FuzzScanPredictsTheTree compares them.
type scanner struct {
	text []byte
	cursor
	blocks     []int  // the columns of the open block collections
	flows      []flow // the open brackets
	keyAllowed bool   // the next token can start a key of a block mapping
	key        cursor // of such a token; the zero value is none
	values     int
	comments   int
}

// cursor is a position in the text. Lines start at 1.
type cursor struct{ pos, line, lineStart int }

// column counts bytes. That equals the library's count of characters, because only ASCII can precede the start of a block.
func (c cursor) column() int { return c.pos - c.lineStart }

// flow is a collection in brackets, with the state of its current entry.
type flow struct{ mapping, started, colon bool }

func (s *scanner) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %s", s.line, fmt.Sprintf(format, args...))
}

// at returns the byte at an offset from the cursor, or 0 at the end.
func (s *scanner) at(offset int) byte {
	if s.pos+offset >= len(s.text) {
		return 0
	}
	return s.text[s.pos+offset]
}

func (s *scanner) advance() {
	if s.at(0) == '\n' {
		s.line, s.lineStart = s.line+1, s.pos+1
	}
	s.pos++
}

func isSpace(c byte) bool  { return c == ' ' || c == '\t' || c == '\n' }
func endsWord(c byte) bool { return c == 0 || isSpace(c) }
func isNameByte(c byte) bool {
	return c == '-' || c == '_' || isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'z'
}
func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func (s *scanner) skipWhile(skips func(byte) bool) {
	for s.at(0) != 0 && skips(s.at(0)) {
		s.advance()
	}
}

func (s *scanner) skipToLineEnd() { s.skipWhile(func(c byte) bool { return c != '\n' }) }

func (s *scanner) inFlow() bool { return len(s.flows) > 0 }

// indent is the column of the innermost block collection, or -1.
func (s *scanner) indent() int {
	if len(s.blocks) == 0 {
		return -1
	}
	return s.blocks[len(s.blocks)-1]
}

func (s *scanner) atDocumentMarker() bool {
	rest := s.text[s.pos:]
	return s.column() == 0 && (bytes.HasPrefix(rest, []byte("---")) || bytes.HasPrefix(rest, []byte("..."))) && endsWord(s.at(3))
}

func (s *scanner) run() error {
	for s.at(0) != 0 {
		switch c := s.at(0); {
		case isSpace(c):
			s.keyAllowed = s.keyAllowed || c == '\n'
			s.advance()
		case c == '#':
			s.comments++
			s.skipToLineEnd()
		default:
			if err := s.token(); err != nil {
				return err
			}
		}
		if len(s.blocks)+len(s.flows) > MaxDepth {
			return s.errorf("values are nested more than %d deep", MaxDepth)
		}
		if s.values+s.comments > MaxValues {
			return s.errorf("the file has more than %d keys, values and comments: split it", MaxValues)
		}
	}
	return nil
}

func (s *scanner) token() error {
	for !s.inFlow() && s.indent() > s.column() {
		s.blocks = s.blocks[:len(s.blocks)-1]
	}
	switch c := s.at(0); {
	case c == '%' && s.column() == 0:
		s.startDocument()
		s.skipToLineEnd()
	case s.atDocumentMarker():
		s.startDocument()
		s.pos += len("---")
	case s.inFlow():
		return s.flowToken(c)
	case c == ',' || c == ']' || c == '}':
		return s.errorf("unexpected %q: remove it, or put the whole value in quotes", c)
	case (c == '-' || c == '?' || c == ':') && endsWord(s.at(1)):
		s.blockIndicator(c)
	case c == '|' || c == '>':
		return s.blockScalar()
	default:
		if s.keyAllowed {
			s.key, s.keyAllowed = s.cursor, false
		}
		return s.node(c)
	}
	return nil
}

func (s *scanner) startDocument() {
	s.values += 2 // the document and its root
	s.blocks, s.key, s.keyAllowed = s.blocks[:0], cursor{}, false
}

// blockIndicator starts an element or a pair, and the block collection if it is the first.
func (s *scanner) blockIndicator(c byte) {
	column := s.column()
	if s.keyAllowed = c != ':' || s.key.line != s.line; !s.keyAllowed {
		column = s.key.column()
	}
	if column > s.indent() {
		s.blocks = append(s.blocks, column)
	}
	if s.values++; c != '-' {
		s.values++
	}
	s.key = cursor{}
	s.pos++
}

func (s *scanner) flowToken(c byte) error {
	f := &s.flows[len(s.flows)-1]
	if c == ',' || c == ']' || c == '}' {
		if f.mapping && f.started && !f.colon && c != ']' {
			return s.errorf(`a key in braces has no value: write "key: value" with a space, and put a value that contains a comma in quotes`)
		}
		if f.started, f.colon = false, false; c != ',' {
			s.flows, s.keyAllowed = s.flows[:len(s.flows)-1], false
		}
		s.pos++
		return nil
	}
	if c == '?' && (f.started || !f.mapping) { // in "[?]" the library also overlooks the closing bracket
		return s.errorf(`a value in brackets or braces contains "?": put it in quotes`)
	}
	if !f.started {
		if s.values++; f.mapping {
			s.values++
		}
	}
	if f.started = true; c == ':' && !f.mapping { // a list element that is a mapping of one pair
		s.values += 2
	}
	if c == ':' || c == '?' {
		f.colon = f.colon || c == ':'
		s.pos++
		return nil
	}
	return s.node(c)
}

// node reads a token that is the same inside and outside brackets.
func (s *scanner) node(c byte) error {
	switch c {
	case '!':
		return s.errorf(`YAML reads "!" at the start of a value as a tag, and tags are not supported: ` +
			`put the value in quotes, such as '!has(body.test)', or remove the tag`)
	case '[', '{':
		s.flows = append(s.flows, flow{mapping: c == '{'})
		s.pos++
	case '&', '*':
		s.pos++
		s.skipWhile(isNameByte)
	case '"', '\'':
		s.quotedScalar(c)
	default:
		s.plainScalar()
	}
	return nil
}

// quotedScalar reads a doubled single quote as the end of one scalar and the start of the next, which counts the same.
func (s *scanner) quotedScalar(quote byte) {
	for s.pos++; s.at(0) != 0 && s.at(0) != quote; s.advance() {
		if quote == '"' && s.at(0) == '\\' {
			s.pos++
		}
	}
	s.pos++
}

// plainScalar stops after the last word of an unquoted value, which can continue on further lines.
func (s *scanner) plainScalar() {
	for {
		for ; !endsWord(s.at(0)); s.pos++ {
			if s.at(0) == ':' && endsWord(s.at(1)) || s.inFlow() && strings.IndexByte(",?[]{}", s.at(0)) >= 0 {
				return
			}
		}
		end := s.cursor
		s.skipWhile(isSpace)
		if s.at(0) == 0 || s.at(0) == '#' || s.atDocumentMarker() || !s.inFlow() && s.column() <= s.indent() {
			s.cursor = end
			return
		}
	}
}

// blockScalar reads "|" or ">" and the indented lines below it.
func (s *scanner) blockScalar() error {
	header, indent := *s, 0
	for s.pos++; s.at(0) == '+' || s.at(0) == '-' || isDigit(s.at(0)); s.pos++ {
		if isDigit(s.at(0)) {
			indent = max(s.indent(), 0) + int(s.at(0)-'0')
		}
	}
	s.comments++ // the header can have one
	s.key, s.keyAllowed = cursor{}, true
	widest, empty := max(s.indent()+1, 1), true
	for s.skipToLineEnd(); s.at(0) != 0; s.skipToLineEnd() {
		s.advance()
		s.skipWhile(func(c byte) bool { return c == ' ' })
		if widest = max(widest, s.column()); s.at(0) == '\n' || s.at(0) == 0 {
			continue
		}
		indent = cmp.Or(indent, widest)
		if s.column() < indent {
			break
		}
		empty = false
	}
	if empty {
		return header.errorf(`YAML reads %q as the start of indented text, but none follows: put the value in quotes, such as ">" or ""`, header.at(0))
	}
	return nil
}
