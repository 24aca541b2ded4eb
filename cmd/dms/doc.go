// Command dms is the command line. "dms dev" runs the service on one machine for
// development, "dms serve" as one node of a cluster; package node does the work. The
// client commands, such as "dms queue", call the API of a service.
package main
