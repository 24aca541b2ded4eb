// Package session keeps the sign-ins to the console in a replicated bucket in the service's own
// account, so every node can serve every session. Package facade/console handles the sign-in
// itself.
//
// The browser has a random secret of 256 bits. The bucket has the SHA-256 of the secret and the
// tokens, which are sealed with the cluster's keys. So neither the bucket nor a
// backup of it allows a sign-in. All records expire.
//
//	s.<SHA-256 of the secret>   a session
//	p.<project>                 the sessions that count against a project's limits
//	o.<SHA-256 of a name>       a name that was used and may be used only once
package session
