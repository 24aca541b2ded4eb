package rest

import (
	"net/http"
	"strings"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/decode"
	"dms/facade/definitions"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/rest/live"
	"dms/facade/service"
)

// An Adapter serves the REST API.
type Adapter struct {
	*ports.Deps
	gate  *middleware.Gate
	svc   *service.Service
	hub   *live.Hub
	turns definitions.Turns
}

// New returns an adapter. The caller must close it.
func New(s *service.Service) (a *Adapter, err error) {
	a = &Adapter{Deps: s.Deps, gate: s.Gate, svc: s}
	a.hub, err = live.NewHub(live.Options{Look: a.projectReader, Every: refreshInterval, Linger: refreshLinger})
	return a, err
}

// Close stops the readers of event streams and waits for them. No request may be running.
func (a *Adapter) Close() { a.hub.Close() }

// Protocol writes errors in the format of the REST API, or as problem details for the admin API.
type Protocol struct{}

func (Protocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	row, message := apierror.Lookup(err)
	writeError(w, r, row, message)
}

func writeError(w http.ResponseWriter, r *http.Request, row apierror.Row, message string) {
	requestID := middleware.InfoOf(r.Context()).RequestID
	middleware.SetErrorHeaders(w.Header(), row.Status)
	if isAdminPath(r) {
		writeProblem(w, row, message, requestID)
		return
	}
	body := api.Error{Code: row.Text(), Message: message, LegacyCode: row.LegacyText(), LegacyMessage: message, RequestID: requestID}
	_ = middleware.WriteJSON(w, row.Status, unescapedJSON(body)) // the client may have disconnected
}

// adminPrefix starts the paths of the admin API. Its errors are RFC 9457 problem details, because no older client uses it.
const adminPrefix = "/admin/"

func isAdminPath(r *http.Request) bool {
	return strings.HasPrefix("/"+strings.TrimLeft(r.URL.Path, "/"), adminPrefix)
}

func writeProblem(w http.ResponseWriter, row apierror.Row, message, requestID string) {
	_ = middleware.WriteBody(w, row.Status, "application/problem+json", mustJSON(api.Problem{
		Type: "about:blank", Title: http.StatusText(row.Status), Status: row.Status, Detail: message, Code: string(row.Code), RequestID: requestID,
	}))
}

func withBody[T any](handle func(*middleware.Call, T) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error {
		req, err := decode.Body[T](c.Body)
		if err != nil {
			return err
		}
		return handle(c, req)
	}
}

func noContent(c *middleware.Call, err error) error {
	if err != nil {
		return err
	}
	return c.NoContent()
}
