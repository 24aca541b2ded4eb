package backup

import (
	"context"
	"net/http"
	"time"

	"dms/mapping"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// These paths are below Path. Earlier versions reject them, so they never serve a follower.
const (
	passPath    = "/passes"
	changesPath = "/changes" // below a project
	storedPath  = "/stored"
)

// changesService is a Service that continues earlier backups, and records their times.
type changesService interface {
	// BackupChanges is that of mapping.Broker.
	BackupChanges(ctx context.Context, id tenancy.ProjectID, base mapping.BackupBase, take mapping.TakeMessages) (mapping.BackupChanges, error)
	// Instance returns an ID that differs between clusters, also if they share their keys or one has replaced the other.
	Instance(ctx context.Context) (string, error)
	// KnownProjects also lists the projects that cannot be backed up at present, such as those being restored.
	KnownProjects() []tenancy.ProjectID
	// RecordBackups records the times as of which projects have been stored.
	RecordBackups(ctx context.Context, asOf map[tenancy.ProjectID]time.Time) error
}

// passStart is the response that begins a follower's pass.
type passStart struct {
	Instance    string              `json:"instance"`
	Projects    []Project           `json:"projects"`
	Known       []tenancy.ProjectID `json:"known"`
	Revocations []Setting           `json:"revocations,omitempty"`
}

type changesRequest struct {
	Base     mapping.BackupBase `json:"base"`
	Format   int                `json:"format"`
	Follower *owner             `json:"follower,omitempty"`
}

type storedRequest struct {
	Instance string                          `json:"instance,omitempty"` // empty means any
	AsOf     map[tenancy.ProjectID]time.Time `json:"as_of"`
}

type changesServer struct {
	*server
	changesService
}

func (h changesServer) beginPass(_ http.ResponseWriter, r *http.Request) (_ any, err error) {
	var start passStart
	if start.Instance, err = h.Instance(r.Context()); err != nil {
		return nil, err
	}
	if start.Projects, err = h.currentProjects(r.Context()); err != nil {
		return nil, err
	}
	start.Known = h.KnownProjects()
	if h.full != nil {
		start.Revocations, err = h.full.Revocations(r.Context())
	}
	return start, err
}

// checkInstance is repeated for each request, because an address can lead to another cluster at any time.
func (h changesServer) checkInstance(ctx context.Context, want string) error {
	instance, err := h.Instance(ctx)
	if err == nil && instance != want {
		return errcode.Errorf(errcode.BadParameters, "the backup belongs to another cluster")
	}
	return err
}

func (h changesServer) changes(w http.ResponseWriter, r *http.Request) (any, error) {
	var req changesRequest
	id, err := readRequest(r, &req)
	if err == nil && req.Follower != nil {
		err = h.checkInstance(r.Context(), req.Follower.Instance)
	}
	if err != nil {
		return nil, err
	}
	if _, err := h.projectFor(r.Context(), id, req.Format); err != nil {
		return nil, err
	}
	if req.Follower == nil || h.followers.add(sum([]byte(req.Follower.Run))+string(id), auditFollowerEvery) {
		h.recordBackup(r, id)
	}
	return nil, h.sendProject(w, r, id, req.Format, func(take mapping.TakeMessages) (mapping.BackupChanges, error) {
		return h.BackupChanges(r.Context(), id, req.Base, take)
	})
}

func (h changesServer) stored(_ http.ResponseWriter, r *http.Request) (any, error) {
	var req storedRequest
	err := readBody(r, &req)
	if err == nil && req.Instance != "" {
		err = h.checkInstance(r.Context(), req.Instance)
	}
	if err == nil {
		err = h.RecordBackups(r.Context(), req.AsOf)
	}
	return struct{}{}, err
}

// auditFollowerEvery is how often a node records that a follower still reads a project. A record for each pass would flood the trail.
const auditFollowerEvery = 24 * time.Hour
