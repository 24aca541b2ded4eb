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

// deliveryFormatPath is below Path. Earlier versions read it as the upload of a stream, and reject the project ID "formats".
var deliveryFormatPath = "/formats/" + strconv.Itoa(formatDelivery)

func (h *server) allowDelivery(w http.ResponseWriter, r *http.Request) error {
	service, ok := h.service.(DeliveryService)
	if !ok {
		return errors.ErrUnsupported
	}
	if err := service.AllowDelivery(r.Context()); err != nil {
		return err
	}
	return answerJSON(w, struct{}{})
}

// requireDelivery must succeed before data of format 6 is uploaded. An earlier version would accept and misread it.
func (c *Client) requireDelivery(ctx context.Context) error {
	if err := c.ask(ctx, http.MethodPut, deliveryFormatPath, struct{}{}, &struct{}{}); err != nil {
		return fmt.Errorf("the backup has delivery policies, HTTP targets or compact bulk messages, which require that all nodes are upgraded and running: %w", err)
	}
	return nil
}
