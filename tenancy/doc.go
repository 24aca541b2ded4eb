// Package tenancy defines caller identities, projects and their limits. It does no I/O:
// its subpackages verify credentials, and package facade reads requests.
package tenancy
