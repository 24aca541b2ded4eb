// Package claims turns the claims of a verified token into a subject, a name, projects and roles.
// For each identity provider the operator writes expressions in CEL, the Common Expression
// Language, that do this. They are compiled once. Each evaluation has a limit, because others write
// the claims.
//
// Package oidc first decides whether a token is genuine and meant for this service.
package claims
