package main

const (
	connections = 64
	consumers   = 16
	batch       = 10
	manyQueues  = 64
)

// pair is one row: the same work done in two ways, such as on bare JetStream and over REST.
type pair struct {
	name          string
	bar           float64 // the ratio that is promised; 0: shown for comparison
	first, second measurement
}

// pairs compare bare JetStream with REST.
func pairs() []pair {
	return []pair{
		{"send 10", 0.7, saturated(rawAsync, 1), restSend(batch)},
		{"send 1", 0.7, saturated(rawSync, 1), restSend(1)},
		{"send 1, shared", 0, saturated(rawShared, 1), restSend(1)},
		{"send 1, handler", 0, saturated(rawHandler, 1), restSend(1)},
		{"send 10, 64 queues", 0, saturated(rawAsync, manyQueues), saturated(overREST("/messages", batch), manyQueues)},
		{"send 1, 64 queues", 0, saturated(rawHandler, manyQueues), saturated(overREST("/messages", 1), manyQueues)},
		{"consume+ack", 1.0, rawConsume, restConsume},
		{"consume+ack, 50", 0, rawConsume, restConsumeMany},
		{"fifo", 0.8, rawCursor, restFIFO},
		{"fifo, 100 keys", 0, rawCursor, restKeyed},
	}
}
