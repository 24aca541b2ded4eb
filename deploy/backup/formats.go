package backup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// DeliveryService is a Service that can restore delivery policies and HTTP targets.
type DeliveryService interface {
	Service
	// AllowDelivery succeeds once no node of the cluster would ignore them.
	AllowDelivery(ctx context.Context) error
}

// These are the URL paths of freezes and holds, and of preloaded streams.
const (
	freezesPath  = "/formats/freezes"
	preloadsPath = "/formats/preloads"
)

// formatPath is below Path. A version without the format reads it as the upload of a stream, and rejects the project ID "formats".
func formatPath(format int) string { return "/formats/" + strconv.Itoa(format) }

// allowFormat serves each formatPath that this version knows.
func (h *server) allowFormat(_ http.ResponseWriter, r *http.Request) (any, error) {
	s, ok := h.service.(DeliveryService)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return struct{}{}, s.AllowDelivery(r.Context())
}

// requireFormat must succeed before data with these features is uploaded. An earlier version would accept and misread it.
func (c *Client) requireFormat(ctx context.Context, delivery, authorization bool) error {
	format, features := formatDelivery, "delivery policies, HTTP targets or compact bulk messages"
	if authorization {
		format, features = formatAuthorization, "HTTP targets with an Authorization value"
	} else if !delivery {
		return nil
	}
	if err := c.ask(ctx, http.MethodPut, formatPath(format), struct{}{}, &struct{}{}); err != nil {
		return fmt.Errorf("the backup has %s, which require that all nodes are upgraded and running: %w", features, err)
	}
	return nil
}

// requireFreezes must succeed before a project is held or moved. An earlier version would ignore that.
func (c *Client) requireFreezes(ctx context.Context) error {
	if err := c.ask(ctx, http.MethodPut, freezesPath, struct{}{}, &struct{}{}); err != nil {
		return fmt.Errorf("holding or moving a project requires that all nodes at %s are upgraded and running: %w", c.URL, err)
	}
	return nil
}
