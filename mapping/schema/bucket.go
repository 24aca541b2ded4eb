package schema

import (
	"hash/maphash"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"time"

	"dms/mapping/domain"
)

// BucketSize is how many delayed messages at most ever share a bucket: a random token that precedes the last one of their subjects.
// Package delay relies on this limit to purge a bucket. The token 0 is no bucket and has no limit; 0.7.0 writes none.
const BucketSize = 64

// filling holds the buckets that this process fills, by a hash of queue and due time. A collision only leaves a bucket incomplete.
var filling struct {
	sync.Mutex
	buckets [1 << 16]struct{ key, token, free uint64 }
}

var bucketSeed = maphash.MakeSeed()

// takePlace returns the bucket for one more message. Those of a bucket are due in one second, or after a long delay in one Period.
func takePlace(queue domain.QueueID, now, due time.Time) uint64 {
	when, first := due.Unix(), uint64(0)
	if due.Sub(now) > ShortDelay { // these begin without a bucket, so that a collision adds no subject
		when, first = periodNumber(due), BucketSize
	}
	key := maphash.Comparable(bucketSeed, struct {
		domain.QueueID
		int64
	}{queue, when})
	filling.Lock()
	defer filling.Unlock()
	b := &filling.buckets[key%uint64(len(filling.buckets))]
	if b.key != key {
		b.key, b.token, b.free = key, 0, first
	}
	if b.free == 0 {
		b.token, b.free = rand.Uint64(), BucketSize
	}
	b.free--
	return b.token
}

// bucketOf returns the bucket in the subject of a delayed message, or 0.
func bucketOf(subject string) (bucket uint64) {
	if tokens := strings.Split(subject, "."); len(tokens) == 6 {
		bucket, _ = strconv.ParseUint(tokens[4], 36, 64)
	}
	return bucket
}

// BucketFilter returns the subject filter for the bucket of a message that has one.
func (d *DueMessage) BucketFilter() string {
	return strings.TrimSuffix(d.Subject, lastToken(d.Subject)) + "*"
}
