package backupservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"

	"dms/deploy/backup"
	"dms/deploy/backupservice/restoreplan"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func (b Service) MoveStatus(ctx context.Context, id tenancy.ProjectID) (registry.Status, error) {
	return b.Projects.ReadStatus(ctx, id)
}

// checkReplaceable rejects a restore over a project that it must not replace, and reads the history of an open one into the planner.
// A move replaces only a copy that was never activated, the project that its source came from, or a project that was never used.
func (b Service) checkReplaceable(ctx context.Context, planner *restoreplan.Planner, target registry.RestoreTarget) (err error) {
	move, now := planner.Request.Move, target.Status
	switch {
	case move != nil && move.Copy == "":
		return errcode.Errorf(errcode.BadManageBody, "the move has no copy ID")
	case move != nil && (now.Move == tenancy.MoveIncoming || now.Move == tenancy.MoveDone && now.MovedTo == move.Source):
		return nil
	case move != nil && now.Restoring:
		return errcode.Errorf(errcode.ProjectState, "the project is being restored from a backup; complete that restore, or delete the project")
	case now.Freeze != "" && !now.Restoring:
		return errcode.Errorf(errcode.ProjectState, "the project exists and is frozen; delete it first")
	case target.Current == nil || target.Interrupted != nil:
		return nil
	}
	planner.History, err = b.inspectTarget(ctx, planner.Request.ID)
	if move != nil && (err == nil && planner.History.Changed() || errors.Is(err, &errcode.Error{Code: errcode.ProjectExists})) {
		return errcode.Errorf(errcode.ProjectExists, "the project exists and has been used; delete it first")
	}
	return err
}

func incomingStatus(move *backup.IncomingMove) *registry.Status {
	if move == nil {
		return nil
	}
	return &registry.Status{RestoreID: move.Copy, Created: move.Created}
}

// appendedMessages and appendedBytes limit one atomic batch of a tail.
const appendedMessages, appendedBytes = 500, 1 << 20

// PreloadStream restores a queue without its retention, which the source may still raise. It replaces no stream, so that a late
// request of another move cannot corrupt a finished copy.
func (b Service) PreloadStream(ctx context.Context, id tenancy.ProjectID, s backup.Stream, archive io.Reader) error {
	s.Config.MaxAge = 0
	return b.whileRestoring(ctx, id, s, func(a *jsclient.Account) error {
		if err := a.Restore(ctx, s.Config, s.State(), archive); err != nil {
			return err
		}
		return b.AwaitReplicas(ctx, id, s.Config.Name, s.Last)
	})
}

// ContinueStream turns a preloaded stream into s. It succeeds only if the stream then has exactly the sequences of s.
func (b Service) ContinueStream(ctx context.Context, id tenancy.ProjectID, s backup.Stream, tail iter.Seq2[jsclient.Message, error]) error {
	name := s.Config.Name
	return b.whileRestoring(ctx, id, s, func(a *jsclient.Account) error {
		info, err := a.Info(ctx, name, nil)
		if err != nil || info.Config.MaxAge > 0 {
			return cmp.Or(err, errors.New("the stream is not preloaded"))
		}
		if info.State.FirstSeq < s.First {
			err = a.PurgeFront(ctx, name, s.First)
		}
		if err == nil {
			err = appendTail(ctx, a, tail)
		}
		if err == nil {
			info, err = a.Info(ctx, name, nil)
		}
		if got := info.State; err != nil || got.FirstSeq != s.First || got.LastSeq != s.Last || got.Msgs != s.Last+1-s.First {
			return cmp.Or(err, fmt.Errorf("the stream has %d messages from sequence %d to %d, want all from %d to %d", got.Msgs, got.FirstSeq, got.LastSeq, s.First, s.Last))
		}
		js, err := jetstream.New(a.Conn, jetstream.WithDefaultTimeout(jsclient.FailoverTimeout))
		if err == nil {
			_, err = js.UpdateStream(ctx, s.Config)
		}
		return err
	})
}

// appendTail publishes consecutive messages. A batch is stored only if its first message gets its original sequence.
func appendTail(ctx context.Context, a *jsclient.Account, tail iter.Seq2[jsclient.Message, error]) error {
	var batch []*nats.Msg
	var size int
	for m, err := range tail {
		if err == nil && (len(batch) == appendedMessages || size >= appendedBytes) {
			err, batch, size = a.PublishTogether(ctx, batch), nil, 0
		}
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			m.Header.Set(jetstream.ExpectedLastSeqHeader, strconv.FormatUint(m.Seq-1, 10))
		}
		batch, size = append(batch, &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Payload}), size+len(m.Payload)
	}
	if len(batch) == 0 {
		return nil
	}
	return a.PublishTogether(ctx, batch)
}

func (b Service) DiscardStream(ctx context.Context, id tenancy.ProjectID, s backup.Stream, _ io.Reader) error {
	return b.whileRestoring(ctx, id, s, func(a *jsclient.Account) error { return deleteStream(ctx, a, s.Config.Name) })
}
