// Command rabbitmq measures DMS beside RabbitMQ, with three nodes each on loopback and one load client:
//
//	make bench-rabbitmq
//
// Both brokers confirm a message when two of three nodes have synced it. RabbitMQ uses quorum queues, persistent messages and
// publisher confirms, with unconfirmed messages in place of a batch. Only DMS encrypts the traffic between its nodes, and only
// DMS confirms acknowledgements. The clients use all three nodes. The rows of sends also measure the command floor.
//
// With -against, as in "make bench-builds", it compares the source with another build of DMS instead.
package main
