package definitions

import (
	"fmt"
	"regexp"
)

const maxAlike = 3

// warnings collects warnings, and summarizes those of one kind.
type warnings struct {
	texts []string
	kinds map[string]*warningKind
}

type warningKind struct{ count, last int }

// particulars are the parts in which finished texts of one kind differ.
var particulars = regexp.MustCompile(`"[^"]*"|arn:\S*|\d+`)

// add records a warning. Its kind is the format, or the text without its particulars if the format is only "%s".
func (w *warnings) add(subject, format string, args ...any) {
	text, key := fmt.Sprintf(format, args...), format
	if format == "%s" {
		key = particulars.ReplaceAllString(text, "")
	}
	if w.kinds == nil {
		w.kinds = make(map[string]*warningKind)
	}
	if w.kinds[key] == nil {
		w.kinds[key] = new(warningKind)
	}
	if kind := w.kinds[key]; kind.count < maxAlike {
		kind.last, w.texts = len(w.texts), append(w.texts, subject+": "+text)
	}
	w.kinds[key].count++
}

func (w *warnings) list() []string {
	all := append([]string{}, w.texts...)
	for _, kind := range w.kinds {
		if kind.count > maxAlike {
			all[kind.last] += fmt.Sprintf(" (and %d more of this kind)", kind.count-maxAlike)
		}
	}
	return all
}
