package textfile

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

var byteUnits = map[string]int64{"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}

// ParseBytes reads a size such as "20GiB" or "20 GiB". It rejects negative sizes, fractions and sizes that are too large.
func ParseBytes(s string) (int64, error) {
	digits := strings.TrimRight(s, "BGKMTi")
	factor, ok := byteUnits[s[len(digits):]]
	n, err := strconv.ParseUint(strings.TrimSuffix(digits, " "), 10, 63)
	if !ok || err != nil {
		return 0, fmt.Errorf("invalid size %q: expected an integer, optionally with KiB, MiB, GiB or TiB", s)
	}
	if int64(n) > math.MaxInt64/factor {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return int64(n) * factor, nil
}

// FormatBytes rounds a size for people, as in "1.5 MiB".
func FormatBytes(n int64) string {
	size, units := float64(n), []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for size >= 1024 && len(units) > 1 {
		size, units = size/1024, units[1:]
	}
	return strings.TrimSuffix(strconv.FormatFloat(size, 'f', 1, 64), ".0") + " " + units[0]
}
