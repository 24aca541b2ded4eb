package migrate

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// identity is the same for every receive of a message, and differs between messages.
type identity [16]byte

// identify returns the identity of a message of an account. Neither of the source's IDs is enough. A backlog can hold the same
// deduplication ID twice, and DMS gives the same message ID to sends that reuse an expired Idempotency-Key.
func identify(account string, m types.Message) identity {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q", account, aws.ToString(m.MessageId))
	for _, name := range []string{"DeadLetterQueueSourceArn", "SentTimestamp", "SequenceNumber"} {
		fmt.Fprintf(h, " %q", m.Attributes[name])
	}
	fmt.Fprint(h, " ", aws.ToString(m.Body))
	return identity(h.Sum(nil))
}

// A tally forgets an identity after one to two generations. A generation ends at one of these limits.
const (
	generationTime = 5 * time.Minute // the longest deduplication window; DMS stores a later redelivery as another message
	generationSize = 1 << 20
)

// tally counts the distinct messages of a move. A source can deliver a message again, and confirm the deletion of each delivery.
type tally struct {
	mu                sync.Mutex
	current, previous map[tallyKey]struct{}
	began             time.Time // of the current generation
}

type tallyKey struct {
	queue   *queueMove
	message uint64
}

// add reports whether a message of a queue is new.
func (t *tally) add(q *queueMove, id identity) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.began) > generationTime || len(t.current) >= generationSize {
		t.previous = t.current
		t.current = make(map[tallyKey]struct{})
		t.began = time.Now()
	}
	key := tallyKey{q, binary.BigEndian.Uint64(id[:])}
	_, inCurrent := t.current[key]
	_, inPrevious := t.previous[key]
	t.current[key] = struct{}{}
	return !inCurrent && !inPrevious
}
