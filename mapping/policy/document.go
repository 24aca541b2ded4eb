package policy

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"dms/tenancy/base/textfile"
)

// CheckDocument returns why a text is no policy with at least one statement. It needs no queue, so it does not check what the
// statements mean; see Policy.Check.
func CheckDocument(text string) error {
	var value json.RawMessage
	if syntax, invalid := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text), &value)); invalid {
		return syntaxError(text, syntax)
	}
	statements := parse(Source{Text: text})
	if len(statements) == 0 {
		return errors.New("it has no statements")
	}
	for _, st := range statements {
		if st.malformed {
			return st.rejection()
		}
	}
	return nil
}

func syntaxError(text string, syntax *json.SyntaxError) error {
	read := text[:min(int(syntax.Offset), len(text))] // ends with the wrong character
	line := 1 + strings.Count(strings.TrimSuffix(read, "\n"), "\n")
	if r, _ := utf8.DecodeLastRuneInString(read); strings.ContainsRune(textfile.TypographicQuotes, r) {
		return fmt.Errorf(`line %d: replace the typographic quote %c with "`, line, r)
	}
	return fmt.Errorf("line %d: invalid JSON: %w", line, syntax)
}

// rejection returns the error for setting a statement that has a problem.
func (st *statement) rejection() error {
	switch {
	case st.wholeDocument:
		return st.problem
	case st.deny:
		return fmt.Errorf("statement %q cannot be enforced: %w", st.name, st.problem)
	}
	return fmt.Errorf("statement %q is invalid: %w", st.name, st.problem)
}
