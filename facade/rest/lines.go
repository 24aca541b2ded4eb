package rest

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/rest/lines"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// linesTimeout lets a slow cluster finish the largest request. A shipper's retry would store its first parts again.
const linesTimeout = 2 * time.Minute

// sendLines sends each line of the body as a message. Log shippers read only the status, so one failed message fails the request.
func (a *Adapter) sendLines(c *middleware.Call) error {
	key, err := idempotencyKey(c.Request.Header)
	if err != nil {
		return err
	}
	o := lines.Options{ContentType: c.Request.Header.Get("Content-Type"), SplitArrays: c.Query.Flag("split_arrays", false), Digest: key != ""}
	if c.Query.Err != nil {
		return c.Query.Err
	}
	batch, err := lines.Parse(c.Body, o)
	if err != nil {
		return err
	}
	if c.Shared() { // before the first part is stored
		for _, messages := range batch.Parts() {
			if err := a.svc.CheckSharedSend(c, messages); err != nil {
				return err
			}
		}
	}
	stored := 0
	for part, messages := range batch.Parts() {
		sent, err := a.svc.Send(c, domain.Send{Messages: messages, Key: key, Series: &batch.Series, Part: part})
		for _, s := range sent {
			if s.Err == nil {
				stored++
			} else if err == nil {
				err = s.Err
			}
		}
		if err != nil && stored > 0 { // a 4xx means that nothing is stored
			_, cause := apierror.Lookup(err)
			message := fmt.Sprintf("the request failed after %d of %d messages and can be retried: %s", stored, batch.Counts.Stored, cause)
			return &errcode.Error{Code: errcode.Unavailable, Message: message, Err: err}
		}
		if err != nil {
			return err
		}
	}
	return c.JSON(http.StatusCreated, batch.Counts)
}

// shipperProtocol is Protocol for log shippers, which drop a batch after a 400. Transient errors keep their code, with a retryable status.
type shipperProtocol struct{}

func (shipperProtocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	row, message := apierror.Lookup(err)
	switch {
	case row.Code == errcode.QuotaExceeded:
		row.Status = http.StatusTooManyRequests
	case errors.Is(err, middleware.ErrIncompleteBody):
		row.Status = http.StatusServiceUnavailable
	}
	writeError(w, r, row, message)
}
