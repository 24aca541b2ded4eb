package backup

import (
	"context"
	"errors"
	"net/http"

	"dms/mapping/layout"
	"dms/tenancy"
)

// PreviewRequest asks what a restore would do.
type PreviewRequest struct {
	Restore      *RestoreRequest `json:"restore,omitempty"` // nil for the restore of one queue
	Dependencies []Dependency    `json:"dependencies,omitempty"`
}

// Dependency is either an access key or alarm, or an HTTP target, as a backup stores it.
type Dependency struct {
	Setting *Setting       `json:"setting,omitempty"`
	Target  *layout.Target `json:"target,omitempty"`
}

// PreviewResponse is the node's response to a PreviewRequest.
type PreviewResponse struct {
	Plan        RestorePlan `json:"plan"`
	Rejection   string      `json:"rejection,omitempty"`
	Problems    []string    `json:"problems,omitempty"` // of the project as a whole
	Verdicts    []Verdict   `json:"verdicts,omitempty"` // one for each dependency
	SealingKeys []int       `json:"sealing_keys"`       // the IDs of the node's keys
}

// Verdict says why a Dependency would not work. The zero value means that it would.
type Verdict struct {
	Undecryptable bool   `json:"undecryptable,omitempty"`
	Problem       string `json:"problem,omitempty"` // any other cause
}

// previewService is a Service that can check a restore without changing anything.
type previewService interface {
	PreviewRestore(context.Context, tenancy.ProjectID, PreviewRequest) (PreviewResponse, error)
}

func (h *server) preview(w http.ResponseWriter, r *http.Request) error {
	s, ok := h.service.(previewService)
	if !ok {
		return errors.ErrUnsupported
	}
	var req PreviewRequest
	id, err := readRequest(r, &req)
	if err != nil {
		return err
	}
	response, err := s.PreviewRestore(r.Context(), id, req)
	if err != nil {
		return err
	}
	return answerJSON(w, response)
}
