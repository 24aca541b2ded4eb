// Package settings describes the settings of a queue and its groups under their names in the API, so that an audit record can
// list the ones that a request has changed.
package settings
