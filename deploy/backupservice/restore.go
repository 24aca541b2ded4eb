package backupservice

import (
	"context"
	"errors"
	"io"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backupservice/restoreplan"
	"dms/deploy/config"
	"dms/mapping"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

func (b Service) StartRestore(ctx context.Context, req backup.RestoreRequest) (plan backup.RestorePlan, err error) {
	if err := b.RefreshProjects(ctx); err != nil {
		return plan, err
	}
	// A restore that the same move has begun may have preloaded streams. All plans must agree, because a retry can see its own write.
	continued := req.Move != nil
	err = b.Projects.StartRestore(ctx, req.ID, registry.Restore{
		Plan: func(ctx context.Context, target registry.RestoreTarget) (tenancy.Project, registry.Kept, error) {
			continued = continued && target.Status.Restoring && target.Status.RestoreID == req.Move.Copy
			return b.planRestore(ctx, req, target, &plan)
		},
		Confirm: func(ctx context.Context) error {
			history, err := b.inspectTarget(ctx, req.ID)
			if err != nil || plan.KeepsTrail {
				return err
			}
			return b.saveHistory(ctx, req.ID, history)
		},
		Incoming: incomingStatus(req.Move),
	})
	if err == nil && req.Move != nil { // an earlier copy may have keys that the source has revoked since
		err = b.DeleteSettings(ctx, req.ID)
	}
	if errors.Is(err, registry.ErrFull) {
		return plan, errcode.Errorf(errcode.QuotaExceeded, "%v", err)
	}
	if err != nil || continued {
		return plan, err
	}
	return plan, b.withAccount(ctx, req.ID, func(a *jsclient.Account) error {
		names, err := a.Names(ctx, ">")
		for _, name := range names {
			if err == nil && (name != schema.AuditStream || !plan.KeepsTrail) {
				err = deleteStream(ctx, a, name)
			}
		}
		return err
	})
}

// planRestore decides on the project's name and limits, and describes them in plan, or rejects the restore. It changes nothing.
func (b Service) planRestore(ctx context.Context, req backup.RestoreRequest, target registry.RestoreTarget, plan *backup.RestorePlan) (p tenancy.Project, kept registry.Kept, err error) {
	planner := &restoreplan.Planner{Request: req, Defaults: b.Defaults, Projects: b.Projects.Known()}
	if err := b.CheckVersions(ctx); err != nil { // an older node would misread the restored data
		return p, kept, err
	}
	if err := b.checkReplaceable(ctx, planner, target); err != nil {
		return p, kept, err
	}
	if err := b.CheckFits(req.ID, req.Bytes); err != nil {
		return p, kept, err
	}
	p, kept, err = planner.Plan(target)
	*plan = backup.RestorePlan{
		Name: p.Name, Limits: backup.Limits(p.Limits), Held: p.Held,
		KeepsLimits: kept.Limits, KeepsSettings: kept.Settings, KeepsTrail: kept.Trail,
	}
	return p, kept, err
}

// inspectTarget returns the audit history of an existing project. It fails if the project has queues.
func (b Service) inspectTarget(ctx context.Context, id tenancy.ProjectID) (h restoreplan.History, err error) {
	queues, err := b.Broker.Queues(ctx, id)
	if err != nil {
		return h, err
	}
	if len(queues) > 0 {
		return h, errcode.Errorf(errcode.ProjectExists, "the project exists and already has queues (%d); restore one queue with --queue, or a copy of the project with --as", len(queues))
	}
	err = b.withAccount(ctx, id, func(a *jsclient.Account) error {
		h, err = restoreplan.ReadHistory(ctx, a)
		return err
	})
	return h, err
}

// saveHistory moves the audit records of an unused project to the service's trail, before the backup's trail replaces them.
func (b Service) saveHistory(ctx context.Context, id tenancy.ProjectID, h restoreplan.History) error {
	if h.Changed() {
		return errcode.Errorf(errcode.ProjectExists, "the project was changed while the restore started; run the restore again")
	}
	for _, r := range h.Records {
		if r.Kind == audit.Change {
			continue // backups are recorded in both trails
		}
		for i := range r.Counts {
			r.Counts[i].Target = id
		}
		if err := b.Trail.Write(ctx, audit.Service, r); err != nil {
			return err
		}
	}
	return nil
}

func (b Service) withAccount(ctx context.Context, id tenancy.ProjectID, f func(*jsclient.Account) error) error {
	conn, err := b.Accounts.Connect(ctx, id)
	if err != nil {
		return err
	}
	defer conn.Close()
	a, err := jsclient.Open(conn, schema.StreamOf, schema.OwnSubject)
	if err != nil {
		return err
	}
	return f(a)
}

func deleteStream(ctx context.Context, a *jsclient.Account, name string) error {
	js, err := jetstream.New(a.Conn, jetstream.WithDefaultTimeout(jsclient.FailoverTimeout))
	if err != nil {
		return err
	}
	// The request is not retried: a late copy could delete the restored stream.
	if err := js.DeleteStream(ctx, name); !errors.Is(err, jetstream.ErrStreamNotFound) {
		return err
	}
	return nil
}

// whileRestoring calls f unless the project's restore has ended, or keeps the project's own version of the stream.
func (b Service) whileRestoring(ctx context.Context, id tenancy.ProjectID, s backup.Stream, f func(*jsclient.Account) error) error {
	kept, restoring, err := b.Projects.RestoreState(ctx, id)
	switch {
	case err != nil:
		return err
	case !restoring:
		return errcode.Errorf(errcode.ProjectNotFound, "the project is not being restored")
	case s.Config.Name == schema.AuditStream && kept.Trail:
		return nil
	}
	if err := b.Accounts.Settle(ctx, id); err != nil {
		return err
	}
	return b.withAccount(ctx, id, f)
}

func (b Service) RestoreStream(ctx context.Context, id tenancy.ProjectID, s backup.Stream, archive io.Reader) error {
	if s.Config.Name == schema.SpillStream {
		s.Config = schema.RestoredSpill(s.Config)
	}
	return b.whileRestoring(ctx, id, s, func(a *jsclient.Account) error {
		if err := deleteStream(ctx, a, s.Config.Name); err != nil { // skipped by an earlier attempt
			return err
		}
		return a.Restore(ctx, s.Config, s.State(), archive)
	})
}

func (b Service) FinishRestore(ctx context.Context, id tenancy.ProjectID, settings []backup.Setting) (skipped int, err error) {
	kept, restoring, err := b.Projects.RestoreState(ctx, id)
	if err != nil {
		return 0, err
	}
	if !restoring {
		return 0, b.Projects.EndRestore(ctx, id) // a repeated request changes nothing
	}
	if err := awaitReplicas(ctx, func(least int) error { return b.Accounts.Replicated(ctx, id, least) }); err != nil {
		return 0, err
	}
	if err := b.Broker.Migrate(ctx, id); err != nil {
		return 0, err
	}
	for _, s := range settings {
		usable := false
		switch {
		case s.Kind == settingRevocation:
			usable, err = true, b.Keys.RestoreRevocation(ctx, s.Key, s.Value)
		case kept.Settings:
			continue
		case s.Kind == settingKey:
			usable, err = b.Keys.Restore(ctx, id, s.Key, s.Value)
		case s.Kind == settingAlarm:
			usable, err = b.Alarms.RestoreRule(ctx, id, s.Value)
		}
		if err != nil {
			return skipped, err
		}
		if !usable {
			skipped++
		}
	}
	return skipped, b.Projects.EndRestore(ctx, id)
}

func (b Service) RestoreQueue(ctx context.Context, id tenancy.ProjectID, q mapping.QueueBackup) (mapping.RestoredQueue, error) {
	if err := b.RefreshProjects(ctx); err != nil {
		return mapping.RestoredQueue{}, err
	}
	if _, err := b.Projects.Project(id); err != nil {
		return mapping.RestoredQueue{}, errcode.Errorf(errcode.ProjectNotFound, "the project does not exist or is being restored; create it, or restore the whole project")
	}
	return b.Broker.RestoreQueue(ctx, id, q)
}

func (b Service) AwaitReplicas(ctx context.Context, id tenancy.ProjectID, stream string, last uint64) error {
	return awaitReplicas(ctx, func(least int) error { return b.Accounts.StreamReplicated(ctx, id, stream, last, least) })
}

// replicaTimeout is how long a restore waits for the third replica, whose node may be down.
const replicaTimeout = 30 * time.Second

// awaitReplicas waits until check confirms all replicas or, after replicaTimeout, a quorum.
func awaitReplicas(ctx context.Context, check func(least int) error) error {
	backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause)
	for began, least := time.Now(), config.Replicas; ; {
		if time.Since(began) > replicaTimeout {
			least = config.Replicas/2 + 1
		}
		if err := check(least); err == nil || !backoff.Wait(ctx) {
			return err
		}
	}
}
