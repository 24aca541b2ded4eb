package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/facade/definitions"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

const (
	// applyBudget is how long a request keeps starting changes. The rest of its timeout is for planning and a failover.
	applyBudget = 5 * time.Second
	// maxAuditedQueues limits the size of an audit record.
	maxAuditedQueues = 100
)

func (a *Adapter) definitionsOf(c *middleware.Call, p tenancy.Project, baseURL string) definitions.Project {
	return definitions.Project{Project: p, Call: c, Deps: a.Deps, Service: a.svc, Turns: &a.turns, BaseURL: baseURL}
}

func (a *Adapter) exportDefinitions(c *middleware.Call) error {
	f, err := a.definitionsOf(c, c.Project, "").Export(c.Context(), c.ManagesProject())
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, f)
}

func (a *Adapter) checkDefinitions(c *middleware.Call) error {
	o := definitions.Options{Check: true, Adopt: c.Query.Single("adopt"), Reserve: a.reserveForParsing(c)}
	if c.Query.Flag("prune", false) {
		o.Prune = "plan"
	}
	if c.Query.Err != nil {
		return c.Query.Err
	}
	result, err := a.definitionsOf(c, c.Project, a.gate.BaseURL(c.Request)).Apply(c.Context(), c.Body, o)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, result)
}

func (a *Adapter) reserveForParsing(c *middleware.Call) func(bytes int64) (release func(), _ error) {
	return func(bytes int64) (func(), error) { return a.gate.ReserveMemory(c, tenancy.MemoryParsing, bytes) }
}

func (a *Adapter) applyDefinitions(c *middleware.Call) error {
	o := definitions.Options{
		DryRun: c.Query.Flag("dry_run", false), Prune: c.Query.Values.Get("prune"), DeleteMessages: c.Query.Flag("delete_messages", false),
		Adopt: c.Query.Values.Get("adopt"), Budget: applyBudget,
	}
	if c.Query.Err != nil {
		return c.Query.Err
	}
	for name, values := range c.Query.Values {
		if !slices.Contains([]string{"dry_run", "prune", "delete_messages", "adopt"}, name) || values[0] == "" { // a mistyped dry run must not apply the file
			return errcode.Errorf(errcode.BadParameters, "the only valid parameters are dry_run=true or false, prune, delete_messages and adopt, each with a value")
		}
	}
	if err := c.CheckData(middleware.MovesMessages, middleware.AllQueues, "a definitions file"); err != nil { // it can set targets
		return err
	}
	if o.DryRun {
		c.Route.Action, c.Info.DryRun = "previewDefinitions", true
	}
	o.Reserve = a.reserveForParsing(c)
	result, err := a.definitionsOf(c, c.Project, a.gate.BaseURL(c.Request)).Apply(c.Context(), c.Body, o)
	object := &c.Info.Object
	object.Unchanged = err == nil && !o.DryRun && !result.Writes
	for _, id := range result.Queues[:min(len(result.Queues), maxAuditedQueues)] {
		object.Queues = append(object.Queues, string(id))
	}
	if step, ok := errors.AsType[*definitions.StepError](err); ok {
		row, message := apierror.Lookup(err)
		if row.Status < http.StatusInternalServerError { // the gate does not record a rejected call
			err = errors.Join(err, a.gate.WriteAuditRecord(c, c.AuditTrail(), row.Status, row.Text()))
		}
		return &errcode.Error{Code: row.Code, Err: err, Message: fmt.Sprintf("%s: %s; the file may be partly applied: apply it again to finish", step.Object, message)}
	}
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, result)
}

// Preload applies a definitions file without authentication or an audit record. It logs the settings that were not applied.
func (a *Adapter) Preload(ctx context.Context, project tenancy.Project, file []byte) error {
	result, err := a.definitionsOf(nil, project, "").Apply(ctx, file, definitions.Options{})
	for _, c := range result.Changes {
		if c.Action == definitions.Differs {
			result.Warnings = append(result.Warnings, fmt.Sprintf("%s %q: %s", c.Kind, c.Name, strings.Join(c.Kept, "; ")))
		}
	}
	for _, warning := range result.Warnings {
		a.Log.WarnContext(ctx, "definition not fully applied", "warning", warning)
	}
	return err
}
