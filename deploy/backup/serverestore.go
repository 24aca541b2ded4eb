package backup

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"dms/mapping"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

type RestoreRequest struct {
	Project                             // without streams and settings
	Bytes   int64                       `json:"bytes"`              // of the data, without the audit trail
	Queues  int                         `json:"queues"`             // that have a stream
	NoTrail bool                        `json:"no_trail,omitempty"` // no audit trail will be sent
	Later   map[tenancy.ProjectID]int64 `json:"later,omitempty"`    // Bytes of the projects that are restored next
	// Copy means that the project has another ID in the backup.
	Copy bool `json:"copy,omitempty"`
	// Move is set if the restore is part of a move.
	Move *IncomingMove `json:"move,omitempty"`
}

type RestorePlan struct {
	Name          string `json:"name,omitempty"`
	Limits        Limits `json:"limits"`
	KeepsLimits   bool   `json:"keeps_limits,omitempty"`
	KeepsSettings bool   `json:"keeps_settings,omitempty"`
	KeepsTrail    bool   `json:"keeps_trail,omitempty"`
	Held          bool   `json:"held,omitempty"`
}

type finished struct {
	Left int `json:"left"`
}

// queueHead is the first line of a request that restores one queue.
type queueHead struct {
	Name   string        `json:"name"`
	Stream Stream        `json:"stream"`
	Record schema.Record `json:"record"`
	Bytes  int64         `json:"bytes"`
}

const (
	// finishLimit is how long a restore may wait for replication.
	finishLimit = time.Hour
	// maxHead limits the line before an archive.
	maxHead = 8 << 20
)

func (h *server) begin(w http.ResponseWriter, r *http.Request) (any, error) {
	var req RestoreRequest
	id, err := readRequest(r, &req)
	if err != nil {
		return nil, err
	}
	req.ID = id
	if err := errors.Join(http.NewResponseController(w).SetWriteDeadline(time.Now().Add(finishLimit)), h.auditReady(r.Context())); err != nil {
		return nil, err
	}
	plan, err := h.service.StartRestore(r.Context(), req)
	if h.record(r, ActionStartRestore, audit.Object{Project: id}, err); err != nil {
		return nil, err
	}
	h.log.WarnContext(r.Context(), "restore started; the project is unavailable until it completes", "project", id, "client", r.RemoteAddr)
	return plan, nil
}

// patient reads a body of any duration, as long as its sender does not stall.
type patient struct {
	io.Reader
	control *http.ResponseController
}

func (p patient) Read(b []byte) (int, error) {
	if err := errors.Join(p.control.SetReadDeadline(time.Now().Add(stallLimit)), p.control.SetWriteDeadline(time.Now().Add(finishLimit))); err != nil {
		return 0, err
	}
	n, err := p.Reader.Read(b)
	_ = p.control.SetReadDeadline(time.Time{}) // an expired deadline would cancel the request while the node works on it
	return n, err
}

// readUpload decodes the first line of a request and returns the archive that follows it.
func readUpload(w http.ResponseWriter, r *http.Request, head any) (tenancy.ProjectID, io.Reader, error) {
	id, err := projectOf(r)
	if err != nil {
		return "", nil, err
	}
	body := patient{r.Body, http.NewResponseController(w)}
	start := bufio.NewReader(io.LimitReader(body, maxHead))
	line, err := start.ReadBytes('\n')
	if err != nil {
		return "", nil, err
	}
	if err := json.Unmarshal(line, head); err != nil {
		return "", nil, errcode.Errorf(errcode.BadManageBody, "%v", err)
	}
	return id, io.MultiReader(start, body), nil
}

type storeStream func(ctx context.Context, id tenancy.ProjectID, s Stream, archive io.Reader) error

func receiveStream(store storeStream) handler {
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		var s Stream
		id, archive, err := readUpload(w, r, &s)
		if err != nil {
			return nil, err
		}
		if name := r.PathValue("stream"); name != "" && name != s.Config.Name {
			return nil, errcode.Errorf(errcode.BadManageBody, "the stream name %q does not match the URL", s.Config.Name)
		}
		if err = store(r.Context(), id, s, archive); err == nil {
			_, err = io.Copy(io.Discard, archive) // which store may not have needed
		}
		return struct{}{}, err
	}
}

func (h *server) finish(w http.ResponseWriter, r *http.Request) (any, error) {
	var settings []Setting
	id, err := readRequest(r, &settings)
	if err != nil {
		return nil, err
	}
	if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(finishLimit)); err != nil {
		return nil, err
	}
	left, err := h.service.FinishRestore(r.Context(), id, settings)
	h.record(r, ActionRestore, audit.Object{Project: id}, err)
	return finished{Left: left}, err
}

// restoreQueue reads an archive that holds the messages of a queue and then its entries in the shared streams.
func (h *server) restoreQueue(w http.ResponseWriter, r *http.Request) (any, error) {
	var head queueHead
	id, body, err := readUpload(w, r, &head)
	if err != nil {
		return nil, err
	}
	if err := h.auditReady(r.Context()); err != nil {
		return nil, err
	}
	in, state := newArchiveReader(body), head.Stream.State()
	load := func(ctx context.Context, a *jsclient.Account, c jetstream.StreamConfig, rewrite func(*jsclient.Message)) error {
		write := func(w io.Writer) error { return in.copyTo(w, state, rewrite) }
		if err := pipe(write, func(archive io.Reader) error { return a.Restore(ctx, c, state, archive) }); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, finishLimit)
		defer cancel()
		return h.service.AwaitReplicas(ctx, id, c.Name, state.LastSeq)
	}
	restored, err := h.service.RestoreQueue(r.Context(), id, mapping.QueueBackup{
		Name: head.Name, Config: head.Stream.Config, State: state, Record: head.Record, Bytes: head.Bytes,
		Load: load, Related: in.rest,
	})
	object := audit.Object{Project: id, Queue: string(restored.ID)}
	if restored.ID != "" {
		object.Names = map[string]string{object.Queue: audit.Clip(head.Name)}
	}
	h.record(r, ActionRestoreQueue, object, err)
	return restored, err
}

type PreviewRequest struct {
	Restore      *RestoreRequest `json:"restore,omitempty"` // nil for the restore of one queue
	Dependencies []Dependency    `json:"dependencies,omitempty"`
}

// Dependency is either an access key or alarm, or an HTTP target, as a backup stores it.
type Dependency struct {
	Setting *Setting       `json:"setting,omitempty"`
	Target  *schema.Target `json:"target,omitempty"`
}

type PreviewResponse struct {
	Plan        RestorePlan `json:"plan"`
	Rejection   string      `json:"rejection,omitempty"`
	Problems    []string    `json:"problems,omitempty"` // of the project as a whole
	Verdicts    []Verdict   `json:"verdicts,omitempty"` // one for each dependency
	SealingKeys []int       `json:"sealing_keys"`       // the IDs of the node's keys
}

// Verdict explains why a Dependency would not work. The zero value means that it would.
type Verdict struct {
	Undecryptable bool   `json:"undecryptable,omitempty"`
	Problem       string `json:"problem,omitempty"` // any other cause
}

func (h *server) preview(_ http.ResponseWriter, r *http.Request) (any, error) {
	var req PreviewRequest
	id, err := readRequest(r, &req)
	if err != nil {
		return nil, err
	}
	return h.service.PreviewRestore(r.Context(), id, req)
}
