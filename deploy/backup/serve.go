package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"iter"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"dms/mapping"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"
)

// Path is the URL prefix of the backup API.
const Path = "/admin/v1/backup"

// Service is the node's side of backups, restores and moves. Packages backupservice and freeze document the methods.
type Service interface {
	// BackedUpProjects lists the projects without their streams and settings. It includes changes made through other nodes.
	BackedUpProjects(ctx context.Context) ([]Project, error)
	// KnownProjects also lists the projects that cannot be backed up at present, such as those being restored.
	KnownProjects() []tenancy.ProjectID
	Instance(ctx context.Context) (string, error)
	Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take mapping.TakeMessages) ([]mapping.BackedUp, error)
	BackupChanges(ctx context.Context, id tenancy.ProjectID, base mapping.BackupBase, take mapping.TakeMessages) (mapping.BackupChanges, error)
	Settings(ctx context.Context, id tenancy.ProjectID) ([]Setting, error)
	// Revocations lists the revoked tokens, as settings for FinishRestore.
	Revocations(ctx context.Context) ([]Setting, error)
	RecordBackups(ctx context.Context, asOf map[tenancy.ProjectID]time.Time) error

	PreviewRestore(context.Context, tenancy.ProjectID, PreviewRequest) (PreviewResponse, error)
	// StartRestore creates an empty project that cannot be used yet. It fails if the project has queues.
	StartRestore(ctx context.Context, req RestoreRequest) (RestorePlan, error)
	RestoreStream(ctx context.Context, id tenancy.ProjectID, s Stream, archive io.Reader) error
	// FinishRestore opens the project once its streams are replicated. It skips the settings that the cluster's keys cannot decrypt.
	FinishRestore(ctx context.Context, id tenancy.ProjectID, settings []Setting) (skipped int, err error)
	RestoreQueue(ctx context.Context, id tenancy.ProjectID, q mapping.QueueBackup) (mapping.RestoredQueue, error)
	// AwaitReplicas waits until at least a quorum has a stream up to the sequence.
	AwaitReplicas(ctx context.Context, id tenancy.ProjectID, stream string, last uint64) error

	PreloadStream(ctx context.Context, id tenancy.ProjectID, s Stream, archive io.Reader) error
	ContinueStream(ctx context.Context, id tenancy.ProjectID, s Stream, tail iter.Seq2[jsclient.Message, error]) error
	DiscardStream(ctx context.Context, id tenancy.ProjectID, s Stream, archive io.Reader) error
	MoveStatus(ctx context.Context, id tenancy.ProjectID) (registry.Status, error)
	FreezeSource(ctx context.Context, id tenancy.ProjectID) (registry.Status, error)
	HandOver(ctx context.Context, id tenancy.ProjectID, freeze, copyID string) (registry.Status, error)
	Abandon(ctx context.Context, id tenancy.ProjectID, freeze string) (registry.Status, error)
	ActivateCopy(ctx context.Context, id tenancy.ProjectID, copyID string) (registry.Status, error)
}

// stallLimit is how long a client may take to read or write a little.
const stallLimit = time.Minute

// frame is a line of a backup response. If Size is not 0, that many bytes follow, which are a part of the stream.
type frame struct {
	Stream  string   `json:"stream,omitempty"`
	Restart bool     `json:"anew,omitempty"` // the parts of the stream before this line do not count
	Size    int64    `json:"size,omitempty"`
	Sum     string   `json:"sum,omitempty"`
	Last    uint64   `json:"last,omitempty"`
	Stored  int64    `json:"stored,omitempty"`
	End     *Project `json:"end,omitempty"`   // comes last
	Error   string   `json:"error,omitempty"` // or this
	// Fingerprint and Unchanged accompany End in a response with changes; see mapping.BackupChanges.
	Fingerprint string `json:"fingerprint,omitempty"`
	Unchanged   bool   `json:"unchanged,omitempty"`
}

type server struct {
	Guard
	service    Service
	credential *Credential
	log        *slog.Logger
	failures   *ratelimit.Failures
	spent      recentSet // valid credentials
	followers  recentSet // runs and projects that are in the audit trails
}

func NewHandler(s Service, c *Credential, log *slog.Logger, g Guard) http.Handler {
	h := &server{Guard: g, service: s, credential: c, log: log, failures: ratelimit.NewFailures(g.FailuresPerSecond)}
	mux := http.NewServeMux()
	mux.Handle("GET "+Path, h.route(ActionBackup, h.projects))
	mux.Handle("GET "+Path+"/revocations", h.route(ActionBackup, h.revocations))
	mux.Handle("POST "+Path+"/{project}", h.route(ActionBackup, h.take))
	mux.Handle("POST "+Path+passPath, h.route(ActionBackup, h.beginPass))
	mux.Handle("POST "+Path+"/{project}"+changesPath, h.route(ActionBackup, h.changes))
	mux.Handle("POST "+Path+storedPath, h.route(ActionBackup, h.stored))
	mux.Handle("PUT "+Path+"/{project}"+movePath+"{step}", h.route(actionMove, h.move))
	mux.Handle("POST "+Path+"/{project}/preview", h.route(ActionStartRestore, h.preview))
	for op, store := range map[string]storeStream{opPreload: s.PreloadStream, opContinue: h.continueStream, opDiscard: s.DiscardStream} {
		mux.Handle("POST "+Path+"/{project}/"+op, h.route(ActionRestore, h.fenced(false, receiveStream(store))))
	}
	mux.Handle("PUT "+Path+"/{project}", h.route(ActionStartRestore, h.fenced(true, h.begin)))
	mux.Handle("PUT "+Path+"/{project}/{stream}", h.route(ActionRestore, h.fenced(false, receiveStream(s.RestoreStream))))
	mux.Handle("POST "+Path+"/{project}/{$}", h.route(ActionRestore, h.fenced(false, h.finish)))
	mux.Handle("POST "+Path+"/{project}/queues", h.route(ActionRestoreQueue, h.restoreQueue))
	return mux
}

// A handler returns the JSON response to a request, or nil if it has responded itself.
type handler func(http.ResponseWriter, *http.Request) (any, error)

func (h *server) route(action string, serve handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(protocolHeader, protocol)
		r = r.WithContext(r.Context()) // a copy, because admit replaces the body
		if err := h.admit(w, r); err != nil {
			h.reject(w, r, action, err)
		} else if response, err := serve(w, r); err != nil {
			h.log.WarnContext(r.Context(), "backup or restore request failed", "path", r.URL.Path, "err", err)
			h.reject(w, r, action, err)
		} else if response != nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(response) // the client may be gone
		}
	}
}

const maxRequest = 64 << 20

// readRequest decodes the JSON body of a request and returns the project that the URL names.
func readRequest(r *http.Request, into any) (tenancy.ProjectID, error) {
	if err := readBody(r, into); err != nil {
		return "", err
	}
	return projectOf(r)
}

func readBody(r *http.Request, into any) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxRequest))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return errcode.Errorf(errcode.BadManageBody, "%v", err)
	}
	return nil
}

func (h *server) revocations(_ http.ResponseWriter, r *http.Request) (any, error) {
	return h.service.Revocations(r.Context())
}

func (h *server) projects(_ http.ResponseWriter, r *http.Request) (any, error) {
	return h.service.BackedUpProjects(r.Context())
}

func projectOf(r *http.Request) (tenancy.ProjectID, error) {
	id, err := tenancy.ParseProjectID(r.PathValue("project"))
	if err != nil {
		return "", &errcode.Error{Code: errcode.BadProjectID}
	}
	return id, nil
}

func (h *server) project(ctx context.Context, id tenancy.ProjectID) (Project, error) {
	all, err := h.service.BackedUpProjects(ctx)
	if i := slices.IndexFunc(all, func(p Project) bool { return p.ID == id }); i >= 0 {
		return all[i], err
	}
	return Project{}, cmp.Or[error](err, &errcode.Error{Code: errcode.ProjectNotFound})
}

// take responds with all data of a project.
func (h *server) take(w http.ResponseWriter, r *http.Request) (any, error) {
	var asked struct {
		Have map[string]uint64 `json:"have"`
	}
	id, err := readRequest(r, &asked)
	if err != nil {
		return nil, err
	}
	if _, err := h.project(r.Context(), id); err != nil {
		return nil, err
	}
	h.recordBackup(r, id)
	return nil, h.sendProject(w, r, id, func(take mapping.TakeMessages) (all mapping.BackupChanges, err error) {
		all.Streams, err = h.service.Backup(r.Context(), id, asked.Have, take)
		return all, err
	})
}

// recordBackup must be called before any data leaves the node.
func (h *server) recordBackup(r *http.Request, id tenancy.ProjectID) {
	h.log.LogAttrs(r.Context(), slog.LevelInfo, "backup started", slog.String("project", string(id)), slog.String("client", r.RemoteAddr))
	h.record(r, ActionBackup, audit.Object{Project: id}, nil)
}

// sendProject responds with the messages that read takes, followed by the project's description.
func (h *server) sendProject(w http.ResponseWriter, r *http.Request, id tenancy.ProjectID, read func(mapping.TakeMessages) (mapping.BackupChanges, error)) error {
	started := time.Now().UTC()
	out := &frames{w: w, control: http.NewResponseController(w), part: newPartWriter()}
	all, err := read(out.take)
	if err == nil {
		err = out.flush()
	}
	var project Project
	if err == nil {
		project, err = h.project(r.Context(), id) // its record may have changed meanwhile
	}
	if err == nil {
		project.Settings, err = h.service.Settings(r.Context(), id)
	}
	if err != nil {
		if !out.started {
			return err
		}
		h.log.LogAttrs(r.Context(), slog.LevelWarn, "backup interrupted", slog.String("project", string(id)), slog.Any("err", err))
		_ = out.send(frame{Error: err.Error()}, nil) // the client may be gone
		return nil
	}
	project.Started, project.Ended = started, time.Now().UTC()
	for _, s := range all.Streams {
		project.Streams = append(project.Streams, &Stream{
			Config: s.Config, First: s.First, Last: s.Last, Messages: s.Messages, Bytes: s.Bytes, Started: s.Started, Created: s.Created, Exact: s.Exact,
		})
	}
	_ = out.send(frame{End: &project, Fingerprint: all.Fingerprint, Unchanged: all.Unchanged}, nil) // a client that does not receive it retries
	return nil
}

type frames struct {
	w       http.ResponseWriter
	control *http.ResponseController
	started bool
	stream  string
	part    *partWriter
}

func (f *frames) send(line frame, part []byte) error {
	if err := f.control.SetWriteDeadline(time.Now().Add(stallLimit)); err != nil {
		return err
	}
	f.started = true
	if err := json.NewEncoder(f.w).Encode(line); err != nil {
		return err
	}
	if _, err := f.w.Write(part); err != nil {
		return err
	}
	return f.control.Flush()
}

// take implements mapping.TakeMessages.
func (f *frames) take(stream string, restart bool, all []jsclient.Message) error {
	if stream != f.stream || restart {
		if err := f.flush(); err != nil {
			return err
		}
		f.stream = stream
	}
	if restart {
		if err := f.send(frame{Stream: stream, Restart: true}, nil); err != nil {
			return err
		}
	}
	for _, m := range all {
		if err := f.part.add(m); err != nil {
			return err
		}
		if f.part.size >= maxPart {
			if err := f.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *frames) flush() error {
	if f.part.size == 0 {
		return nil
	}
	part, err := f.part.finish()
	if err != nil {
		return err
	}
	line := frame{Stream: f.stream, Size: int64(len(part)), Sum: sum(part), Last: f.part.last, Stored: f.part.stored}
	f.part = newPartWriter()
	return f.send(line, part)
}
