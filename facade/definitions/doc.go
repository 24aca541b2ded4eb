// Package definitions exports a project's configuration as a file, and applies such files.
//
// A file refers to objects by name. Applying it has two stages. Planning validates the whole file against the project and
// writes nothing. The resulting steps then run in phases, so that every object exists before another one refers to it.
// Each plan is computed from stored state, so applying a file again completes an interrupted run.
package definitions
