package schema

import (
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"
)

func TestABucketFilterMatchesAtMostBucketSizeMessages(t *testing.T) {
	const senders, each = 4, 5 * BucketSize
	for _, delay := range []time.Duration{time.Second, 24 * time.Hour} {
		queue, now := domain.NewQueueID(), time.Now()
		all := make([]*DueMessage, senders*each)
		var sends sync.WaitGroup
		for sender := range senders {
			sends.Go(func() {
				for i := range each {
					m := Delayed(queue, "id", MessageSubject(queue, nil), domain.Message{Delay: delay}, now)
					all[sender*each+i], _ = NewDueMessage(jsclient.Message{Subject: m.Subject, Header: m.Header})
				}
			})
		}
		sends.Wait()
		for _, d := range all[:each] {
			if d.Bucket == 0 && delay > ShortDelay {
				continue
			}
			matched := 0
			for _, other := range all {
				if matches := subjectMatches(d.BucketFilter(), other.Subject); matches != (d.Bucket == other.Bucket) {
					t.Fatalf("%s matches %s: %t", d.BucketFilter(), other.Subject, matches)
				} else if matches {
					matched++
				}
			}
			if matched != BucketSize {
				t.Fatalf("%s matches %d messages", d.BucketFilter(), matched)
			}
		}
	}
}
