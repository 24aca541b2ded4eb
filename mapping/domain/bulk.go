package domain

// Limits of the bulk calls.
const (
	MaxBulkSend    = 1000    // messages per send; also the largest atomic batch of JetStream
	MaxBulkBytes   = 2 << 20 // request body of a send
	MaxBulkReceive = 100     // deliveries per poll
)

// Series describes a request that is stored in parts, because it may exceed one atomic batch. The caller sends each part, in order,
// with the same Series, Key and context. It stops at the first error, and cancels the context in the end, which releases the quota
// that the first part has reserved for all. The messages must have no tags, group keys, delays or deduplication IDs.
//
// The results of a part that an earlier request with the same Key has stored may have no message IDs.
type Series struct {
	Parts  []PartSize
	Digest string // identifies the content of all parts; required with a Key
}

// PartSize is the number of messages in one part of a Series, and the size of their payloads.
type PartSize struct{ Messages, Bytes int }
