package backup

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"time"

	"dms/mapping"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/storage/jsclient"
)

// Path is the URL prefix of the backup API.
const Path = "/admin/v1/backup"

// Service is a node's backup interface.
type Service interface {
	// BackedUpProjects lists the projects, without their streams and settings.
	BackedUpProjects() []Project
	// Backup is that of mapping.Broker.
	Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take mapping.TakeMessages) ([]mapping.BackedUp, error)
	Settings(ctx context.Context, id tenancy.ProjectID) ([]Setting, error)
	// BeginRestore creates an empty project that cannot be used yet. It fails if the project has queues.
	BeginRestore(ctx context.Context, p Project) error
	// RestoreStream creates a stream from an archive.
	RestoreStream(ctx context.Context, id tenancy.ProjectID, s Stream, archive io.Reader) error
	// FinishRestore lets callers use the project when all replicas are there. It returns how many settings cannot be read with the keys of
	// this cluster, and are left out.
	FinishRestore(ctx context.Context, id tenancy.ProjectID, settings []Setting) (left int, err error)
}

// FullService is a Service that also plans restores, restores single queues, and exports token revocations.
type FullService interface {
	Service
	// StartRestore replaces BeginRestore.
	StartRestore(ctx context.Context, req RestoreRequest) (RestorePlan, error)
	// RestoreQueue is that of mapping.Broker.
	RestoreQueue(ctx context.Context, id tenancy.ProjectID, q mapping.QueueBackup) (mapping.RestoredQueue, error)
	// AwaitReplicas waits until at least a quorum has a stream up to the sequence.
	AwaitReplicas(ctx context.Context, id tenancy.ProjectID, stream string, last uint64) error
	// Revocations lists the revoked tokens, as settings for FinishRestore.
	Revocations(ctx context.Context) ([]Setting, error)
}

// CachingService is a Service whose BackedUpProjects can lag behind changes made through other nodes.
type CachingService interface {
	Service
	// RefreshProjects makes all completed changes visible to BackedUpProjects.
	RefreshProjects(ctx context.Context) error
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
	full       FullService // nil if service is not one
	moves      moveService // likewise
	credential *Credential
	log        *slog.Logger
	failures   *ratelimit.Failures
	spent      recentSet // valid credentials
	followers  recentSet // runs and projects that are in the audit trails
}

// NewHandler is NewGuardedHandler without an audit trail and limits.
func NewHandler(s Service, c *Credential, log *slog.Logger) http.Handler {
	return NewGuardedHandler(s, c, log, Guard{})
}

// NewGuardedHandler serves the requests of a Client.
func NewGuardedHandler(s Service, c *Credential, log *slog.Logger, g Guard) http.Handler {
	h := &server{Guard: g, service: s, credential: c, log: log, failures: ratelimit.NewFailures(g.FailuresPerSecond)}
	h.full, _ = s.(FullService)
	mux := http.NewServeMux()
	mux.Handle("GET "+Path, h.route(ActionBackup, h.projects))
	mux.Handle("GET "+Path+"/revocations", h.route(ActionBackup, h.revocations))
	mux.Handle("POST "+Path+"/{project}", h.route(ActionBackup, h.take))
	if s, ok := s.(changesService); ok {
		c := changesServer{h, s}
		mux.Handle("POST "+Path+passPath, h.route(ActionBackup, c.beginPass))
		mux.Handle("POST "+Path+"/{project}"+changesPath, h.route(ActionBackup, c.changes))
		mux.Handle("POST "+Path+storedPath, h.route(ActionBackup, c.stored))
	}
	for _, path := range []string{formatPath(formatDelivery), formatPath(formatAuthorization), freezesPath, preloadsPath} {
		mux.Handle("PUT "+Path+path, h.route(ActionStartRestore, h.allowFormat))
	}
	if s, ok := s.(moveService); ok {
		h.moves = s
		mux.Handle("PUT "+Path+"/{project}"+movePath+"{step}", h.route(actionMove, h.move))
		mux.Handle("POST "+Path+"/{project}/preview", h.route(ActionStartRestore, h.preview))
		for op, store := range map[string]storeStream{opPreload: s.PreloadStream, opContinue: h.continueStream, opDiscard: s.DiscardStream} {
			mux.Handle("POST "+Path+"/{project}/"+op, h.route(ActionRestore, h.fenced(false, receiveStream(store))))
		}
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
		w.Header().Set(protocolHeader, "2")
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

// maxRequest limits a JSON request body.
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
	if h.full == nil {
		return []Setting(nil), nil
	}
	return h.full.Revocations(r.Context())
}

func (h *server) projects(_ http.ResponseWriter, r *http.Request) (any, error) {
	return h.currentProjects(r.Context())
}

func (h *server) currentProjects(ctx context.Context) ([]Project, error) {
	if cache, ok := h.service.(CachingService); ok {
		if err := cache.RefreshProjects(ctx); err != nil {
			return nil, err
		}
	}
	return h.service.BackedUpProjects(), nil
}

func projectOf(r *http.Request) (tenancy.ProjectID, error) {
	id, err := tenancy.ParseProjectID(r.PathValue("project"))
	if err != nil {
		return "", &errcode.Error{Code: errcode.BadProjectID}
	}
	return id, nil
}

// projectFor returns a project if a client that writes the given format can back it up.
func (h *server) projectFor(ctx context.Context, id tenancy.ProjectID, format int) (Project, error) {
	all, err := h.currentProjects(ctx)
	if err != nil {
		return Project{}, err
	}
	for _, p := range all {
		switch {
		case p.ID != id:
		case p.TargetAuthorization && format < formatAuthorization:
			return p, errcode.Errorf(errcode.BadParameters, "the project uses HTTP targets with an Authorization value; back it up with a newer version of dms")
		case (p.Frozen || p.Held) && format < formatAuthorization:
			return p, errcode.Errorf(errcode.BadParameters, "the project is frozen or held; back it up with a newer version of dms")
		case p.Delivery && format < formatDelivery:
			return p, errcode.Errorf(errcode.BadParameters, "the project uses delivery policies, HTTP targets or compact bulk messages; back it up with a newer version of dms")
		case p.PubSub && format < formatPubSub:
			return p, errcode.Errorf(errcode.BadParameters, "the project uses topics, filters or targets; back it up with a newer version of dms")
		default:
			return p, nil
		}
	}
	return Project{}, &errcode.Error{Code: errcode.ProjectNotFound}
}

// take responds with all data of a project.
func (h *server) take(w http.ResponseWriter, r *http.Request) (any, error) {
	var asked struct {
		Have   map[string]uint64 `json:"have"`
		Format int               `json:"format"` // the newest that the client writes; earlier versions send none
	}
	id, err := readRequest(r, &asked)
	if err != nil {
		return nil, err
	}
	if _, err := h.projectFor(r.Context(), id, asked.Format); err != nil {
		return nil, err
	}
	h.recordBackup(r, id)
	return nil, h.sendProject(w, r, id, asked.Format, func(take mapping.TakeMessages) (all mapping.BackupChanges, err error) {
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
func (h *server) sendProject(w http.ResponseWriter, r *http.Request, id tenancy.ProjectID, format int, read func(mapping.TakeMessages) (mapping.BackupChanges, error)) error {
	started := time.Now().UTC()
	out := &frames{w: w, control: http.NewResponseController(w), part: newPartWriter()}
	all, err := read(out.take)
	if err == nil {
		err = out.flush()
	}
	var project Project
	if err == nil {
		project, err = h.projectFor(r.Context(), id, format) // it may have got its first target meanwhile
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

// frames writes the response.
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

// flush sends the messages that were collected.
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
