// Package migrate brings a project's data from the layout of any release to the current one.
//
// Every step can be repeated, and can run on several nodes at once while others serve the project. It writes only what the
// previous release reads. So the next start completes an interrupted migration, and a rollback needs no step of its own.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"
)

// steps lists the migrations in order. A project's version is the number of those that it has completed, so new ones go last.
var steps = []struct {
	name string
	run  func(context.Context, *store.Project) error
}{
	{"import the consumer groups of 0.1.0", importGroups},
	{"rewrite the scheduled messages of 0.1.0", rewriteSchedules},
}

// progressKey names the record of a project's version. A backup contains it.
const progressKey = "taken"

type progress struct {
	// Version is absent from the records of releases up to 0.7.0, which have completed the first step.
	Version int `json:"version,omitempty"`
}

// Run completes a project's missing steps and updates its streams' settings. It runs at a node's start and at the end of a restore.
func Run(ctx context.Context, p *store.Project) error {
	version, revision, err := readVersion(ctx, p)
	if err == nil {
		err = runSteps(ctx, p, version, revision)
	}
	if err != nil {
		return err
	}
	// Streams have no version: a node of the previous release can create one from old settings at any time.
	return updateStreams(ctx, p)
}

// Prepare must precede serving a project. It runs the steps if the consumer groups have not been imported, because those would
// start over. The other steps do not delay requests.
func Prepare(ctx context.Context, p *store.Project) error {
	version, revision, err := readVersion(ctx, p)
	if err != nil || version > 0 {
		return err
	}
	return runSteps(ctx, p, version, revision)
}

// MarkNew records that a prepared project without a version needs no step. It must precede the creation of the first queue.
func MarkNew(ctx context.Context, p *store.Project) error {
	_, err := p.Records.Put(ctx, progressKey, jsclient.JSON(progress{len(steps)}), 0, 0)
	if errors.Is(err, store.ErrConflict) {
		return nil
	}
	return err
}

// readVersion returns the version and its record's revision. An empty project needs no step, and no record, which would take a stream.
func readVersion(ctx context.Context, p *store.Project) (version int, revision uint64, err error) {
	value, revision, err := p.Records.Get(ctx, progressKey)
	if err != nil {
		return 0, 0, err
	}
	if revision > 0 {
		var stored progress
		err = p.Read("record "+progressKey, value, &stored)
		if store.Unreadable(err) {
			err = nil // the later steps can be repeated
		}
		return max(stored.Version, 1), revision, err
	}
	names, err := p.Account.Names(ctx, ">")
	if !slices.ContainsFunc(names, func(name string) bool { return name != schema.AuditStream }) {
		version = len(steps)
	}
	return version, 0, err
}

func runSteps(ctx context.Context, p *store.Project, version int, revision uint64) (err error) {
	for version < len(steps) {
		if err := steps[version].run(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", steps[version].name, err)
		}
		version++
		revision, err = p.Records.Put(ctx, progressKey, jsclient.JSON(progress{version}), revision, 0)
		if errors.Is(err, store.ErrConflict) { // another node was first
			version, revision, err = readVersion(ctx, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
