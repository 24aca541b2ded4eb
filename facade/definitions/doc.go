// Package definitions exports a project's configuration as a file, and applies such files.
//
// A file refers to objects by name. Applying it has two stages. Planning validates the whole file against the project and
// writes nothing. The resulting steps then run in phases, so that every object exists before another one refers to it.
// Each plan is computed from stored state, so applying a file again completes an interrupted run.
//
// A file with an owner marks the objects that it creates. Every plan lists the extras, which exist but are not in the file.
// Pruning removes the owner's extras that nothing else needs, last, and only with the token of a plan that has listed them.
package definitions
