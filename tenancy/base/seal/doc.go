// Package seal encrypts small values that only the nodes of a cluster can open, such as tokens and
// stored secrets.
package seal
