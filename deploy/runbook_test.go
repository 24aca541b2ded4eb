package deploy

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRunbookHasAnAnchorForEachAlert(t *testing.T) {
	response := httptest.NewRecorder()
	ServeRunbook(response, nil)
	page := response.Body.String()
	for line := range strings.Lines(runbookText) {
		if alert, ok := strings.CutPrefix(strings.TrimSpace(line), "## "); ok && !strings.Contains(page, `<h2 id="`+strings.ReplaceAll(strings.ToLower(alert), " ", "-")+`">`) {
			t.Errorf("the page has no place %s", alert)
		}
	}
	if strings.Contains(page, ".yml\"") || strings.Contains(page, ".md\"") {
		t.Error("the page links to files that are not there")
	}
}
