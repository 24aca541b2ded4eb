// Package clients runs unmodified SDKs and frameworks for Java and Python against three nodes behind a load balancer.
// Their programs are in the directories of those languages, beside this one.
package clients
