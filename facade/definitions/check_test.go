package definitions

import (
	"strings"
	"testing"

	"dms/mapping/domain"
)

// A viewer's file is compared with stored URLs before it is validated, so the comparison must apply the limit itself.
func TestAURLBeyondTheLimitMatchesNoStoredOne(t *testing.T) {
	const stored = "https://example.com/hook?token=stored"
	for given, want := range map[string]bool{
		"https://example.com/hook?token=other":                                       true,
		"https://example.com/hook?token=" + strings.Repeat("x", domain.MaxTargetURL): false,
		"https://example.com/other?token=stored":                                     false,
	} {
		if got := looksAlike(stored, given); got != want {
			t.Errorf("%.60s: got %t, want %t", given, got, want)
		}
	}
}
