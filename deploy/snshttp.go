package deploy

import (
	"context"
	"slices"
	"time"

	"dms/deploy/internal/snskey"
	"dms/facade"
	"dms/mapping/dms"
	"dms/tenancy"
)

func (n *Node) openSigningKeys(context.Context) (stop, error) {
	sealing, err := n.keys.Sealing("sns signing")
	if err == nil {
		n.snsKeys, err = snskey.New(n.control, sealing)
	}
	return nil, err
}

func (n *Node) httpSubscriptions() (*facade.HTTPSubscriptions, error) {
	tokenKeys, err := n.keys.Sealing("sns confirmation")
	return &facade.HTTPSubscriptions{Pusher: n.pusher, Keys: n.snsKeys, TokenKeys: tokenKeys, LocalURL: n.URL()}, err
}

// confirmationsSealedFor is how long a confirmation token may be valid, with an hour for clocks that differ. It is 0 if no project can
// have issued one.
func confirmationsSealedFor(projects []tenancy.Project) time.Duration {
	if slices.ContainsFunc(projects, mayPush) {
		return dms.ConfirmationLife + time.Hour
	}
	return 0
}
