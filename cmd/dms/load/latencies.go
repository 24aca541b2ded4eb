package load

import (
	"math"
	"sync"
	"time"
)

// bucketGrowth is the ratio of neighbouring buckets, and so bounds the error of a percentile to 1%.
const bucketGrowth = 1.01

// Latencies counts durations from a microsecond to several hours in constant memory. It is safe for concurrent use.
type Latencies struct {
	mu      sync.Mutex
	buckets [2400]int64
	count   int64
	max     time.Duration
}

// Add counts one duration.
func (l *Latencies) Add(d time.Duration) {
	bucket := int(math.Ceil(math.Log(max(float64(d)/float64(time.Microsecond), 1)) / math.Log(bucketGrowth)))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buckets[min(bucket, len(l.buckets)-1)]++
	l.count, l.max = l.count+1, max(l.max, d)
}

// Percentiles are in milliseconds.
type Percentiles struct {
	Samples int64   `json:"samples"`
	P50     float64 `json:"p50"`
	P90     float64 `json:"p90"`
	P99     float64 `json:"p99"`
	P999    float64 `json:"p999"`
	Max     float64 `json:"max"`
}

// Percentiles summarizes the durations so far.
func (l *Latencies) Percentiles() Percentiles {
	l.mu.Lock()
	defer l.mu.Unlock()
	longest := float64(l.max.Microseconds())
	at := func(perMille int64) float64 {
		var seen int64
		for i, n := range l.buckets {
			if seen += n; seen*1000 >= l.count*perMille {
				return math.Round(min(math.Pow(bucketGrowth, float64(i)), longest)) / 1000
			}
		}
		return longest / 1000
	}
	return Percentiles{l.count, at(500), at(900), at(990), at(999), longest / 1000}
}
