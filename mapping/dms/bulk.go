package dms

// Limits of the bulk calls.
const (
	MaxBulkSend    = 1000    // messages per send; also the largest atomic batch of JetStream
	MaxBulkBytes   = 2 << 20 // request body of a send
	MaxBulkReceive = 100     // deliveries per poll
)
