package rest

import (
	"strings"
	"testing"

	"dms/mapping/domain"
)

func BenchmarkParseAcks(b *testing.B) {
	entry := `{"status":"success","handler":"` + strings.Repeat("h", 172) + `"}`
	body := []byte(`{"message":[` + strings.Repeat(entry+",", domain.MaxBulkReceive-1) + entry + `]}`)
	b.ReportAllocs()
	for b.Loop() {
		if entries, _, err := parseAcks(body); err != nil || len(entries) != domain.MaxBulkReceive {
			b.Fatal(len(entries), err)
		}
	}
}
