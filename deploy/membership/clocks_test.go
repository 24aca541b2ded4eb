package membership

import (
	"testing"
	"time"
)

func TestSkewNeedsTwoAgreeingPeers(t *testing.T) {
	const s, h = time.Second, time.Hour
	for name, c := range map[string]struct {
		ahead []time.Duration
		off   time.Duration
		known bool
	}{
		"nobody answers":             {nil, 0, false},
		"one other cannot tell":      {[]time.Duration{h}, 0, false},
		"all agree":                  {[]time.Duration{s, -s}, 0, true},
		"it is behind":               {[]time.Duration{h + s, h - s}, h, true},
		"it is ahead":                {[]time.Duration{-h, -h}, -h, true},
		"another one is wrong":       {[]time.Duration{0, h}, 0, true},
		"another one is behind":      {[]time.Duration{-h, s}, 0, true},
		"all differ":                 {[]time.Duration{h, 2 * h}, 0, false},
		"both differ, on both sides": {[]time.Duration{-h, h}, 0, false},
		"it is within the limit":     {[]time.Duration{5 * s, 6 * s}, 0, true},
	} {
		if off, known := measureSkew(c.ahead); off != c.off || known != c.known {
			t.Errorf("%s: got %v, %v, want %v, %v", name, off, known, c.off, c.known)
		}
	}
}

func TestMedianOffset(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		ahead []time.Duration
		want  time.Duration
	}{
		"all agree":                    {[]time.Duration{0, 0}, 0},
		"it is behind":                 {[]time.Duration{2 * s, 3 * s}, 2 * s},
		"it is ahead":                  {[]time.Duration{-2 * s, -3 * s}, -2 * s},
		"another one is wrong":         {[]time.Duration{0, 3600 * s}, 0},
		"both are wrong, on each side": {[]time.Duration{-s, s}, 0},
		"four":                         {[]time.Duration{s, s, 3 * s}, s},
	} {
		if got := medianOffset(c.ahead); got != c.want {
			t.Errorf("%s: it is %v behind, want %v", name, got, c.want)
		}
	}
}
