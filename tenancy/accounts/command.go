package accounts

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"dms/tenancy/base/natsjwt"

	"github.com/nats-io/jwt/v2"
)

// maxLead limits how far a token is dated ahead of this node's clock. It exceeds any plausible error of another node's clock.
const maxLead = 200 * 365 * 24 * time.Hour

// command signs claims, and sends them to all nodes. It fails unless enough nodes carry the command out.
//
// nats-server orders the changes of an account by the issue times of their tokens, in seconds, and rejects one that does not follow the
// last. That happens when a project is recreated in the second of its deletion, or when the last change came from a node whose clock is
// ahead. The server does not reveal the time of a deletion, so command dates the token further ahead until it is accepted.
func (a *Accounts) command(ctx context.Context, subject string, claims jwt.Claims, enough int) error {
	token, err := claims.Encode(a.opts.Signing)
	if err != nil {
		return fmt.Errorf("sign token: %w", err)
	}
	// The first steps are single seconds, so that repeated recreations do not multiply the lead.
	for lead := time.Second; ; lead += time.Second + lead/8 {
		err := a.notify(ctx, subject, []byte(token), enough)
		if !isOutdated(err) || lead > maxLead {
			return err
		}
		token, err = natsjwt.Reissue(token, a.opts.Signing, time.Now().Add(lead).Unix(), rand.Text())
		if err != nil {
			return err
		}
	}
}

// isOutdated reports whether a node rejected a token for its issue time. All three such errors ask for a token that is "re-issued".
// Source: nats-server v2.15.4, server/dirstore.go, saveUnlessOlder and deleteWithProof.
func isOutdated(err error) bool {
	return errors.Is(err, ErrRejected) && strings.Contains(err.Error(), "re-issued")
}
