package schema

import (
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// A restore or move stores a message with a later time, so JetStream would keep its deduplication ID for too long, and discard
// a new message that reuses it. The restored message therefore gets an alias of that ID, and a header with the end of the
// original window. A send uses the alias until then.

const (
	aliasSuffix    = "~restored"
	headerIDExpiry = "Dms-Id-Expires" // Unix nanoseconds
	// aliasSlack allows for the clock of the machine that ran the restore.
	aliasSlack = time.Minute
)

// IDAlias returns the deduplication ID that a restored message has in place of id.
func IDAlias(id string) string { return id + aliasSuffix }

// AliasClientID replaces the sender's deduplication ID of m by its alias, if its window had not ended when the restore began.
func AliasClientID(m *jsclient.Message, window time.Duration, began time.Time) {
	id, end := m.Header.Get(jetstream.MsgIDHeader), m.Stored.Add(window)
	switch {
	case id == "" || began.After(end) || !HasClientID(*m) || strings.HasSuffix(id, aliasSuffix):
	case m.Header.Get(headerAccepted) != "": // a delayed message was deduplicated in another stream
	default:
		m.Header.Set(HeaderID, string(IDOf(*m)))
		m.Header.Set(jetstream.MsgIDHeader, IDAlias(id))
		m.Header[headerIDExpiry] = OriginHeader(end)
	}
}

// AliasIsValid reports whether a restored message is still within its original deduplication window.
func AliasIsValid(m jsclient.Message) bool {
	end, err := strconv.ParseInt(m.Header.Get(headerIDExpiry), 10, 64)
	return err == nil && time.Now().UnixNano() < end
}

// MayHaveAliases reports whether the restore is so recent that AliasIsValid can be true for a message. r may be nil.
func (r *Restored) MayHaveAliases() bool {
	return r != nil && time.Since(time.UnixMilli(r.At)) < domain.OnceFor+aliasSlack
}
