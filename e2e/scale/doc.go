// Command scale measures what queues cost that each have a waiting poll, and checks that these polls get every message:
//
//	make scale QUEUES=10000 FOR=10m KILL=1
//
// With AWAKE it measures instead what queues cost that hold a message, and how long they pause when a node dies:
//
//	make scale QUEUES=10000 AWAKE=1000
//
// also with five nodes (NODES=5), and where the first release has made some of the queues (OLD=500),
// or what messages cost that wait, first a tenth of them and then all:
//
//	make backlog MESSAGES=10000000 QUEUES=1 MEMORY_MIB=1024 FOLDER=/var/tmp/backlog
//
// BODY sets the size of the messages, and PHASES omits phases, as in PHASES=fill,crash,consume.
//
// Queues are made with a group each, by 64 callers unless CALLERS says otherwise. Some then get a message. Nodes are
// processes, whose processor time and memory the kernel tells.
//
// To check that many queues can each hold a message at once and deliver it:
//
//	cd e2e && go run ./scale -active 3000
package main
