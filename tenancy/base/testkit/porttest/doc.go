// Package porttest gives tests loopback ports that stay free while nothing listens on them.
package porttest
