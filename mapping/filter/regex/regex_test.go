package regex

import (
	"regexp"
	"testing"

	"dms/mapping/domain"
)

// FuzzMatches compares results with package regexp, and the size estimate with the program.
func FuzzMatches(f *testing.F) {
	for _, pattern := range []string{
		``, `a`, `^ab`, `b$`, `^$`, `(?m)^b$`, `a.b`, `(?s)a.b`, `(?i)ÄB`, `\bab\b`, `ab\B`, `(a|b)*c`, `(a*)*$`, `^[a-c]{2,3}$`, `\pL\d+`, `a{2,}`,
		`[^\x00-\x{10FFFF}]`, `\x{FFFD}`, `abcdefghijklmnoäp`, `(?:^a|b)c`, `a??b`,
	} {
		for _, text := range []string{"", "a", "ab", "x ab y", "a\nb", "äb1", "aabc", "xac", "\xffb", "abcdefghijklmnoäp"} {
			f.Add(pattern, text)
		}
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		meter := domain.NewMeter(t.Context())
		if !meter.Spend(ParseSteps(pattern)) {
			return
		}
		parsed, err := Parse(pattern)
		if err != nil {
			return
		}
		m, err := parsed.Compile(meter)
		if err != nil {
			return
		}
		if got, limit := len(m.program.Inst), 2*parsed.Size()+4; got > limit {
			t.Errorf("%q has %d instructions, want at most %d", pattern, got, limit)
		}
		for range 2 { // a matcher is reused
			if got := m.Matches(text); meter.Err() == nil && got != regexp.MustCompile(pattern).MatchString(text) {
				t.Fatalf("%q on %q: got %v", pattern, text, got)
			}
		}
	})
}
