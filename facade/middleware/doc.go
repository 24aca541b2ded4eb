// Package middleware is the request path that all protocols share: authentication, authorization, rate, concurrency and memory limits,
// the audit trail and the request log.
//
// A protocol package describes its operations as Routes and implements Protocol for its error format. The Gate passes each request
// to the route's handler as a Call, after all checks. It imports no protocol package.
package middleware
