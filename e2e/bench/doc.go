// Command bench compares the REST interface with bare JetStream, in one process and one run, so
// that the ratios mean something on a noisy machine. It also counts and delays fsyncs. It is
// no part of the product.
package main
