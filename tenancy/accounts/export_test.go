package accounts

import (
	"context"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/natsjwt"

	"github.com/nats-io/nats.go"
)

// Forged returns credentials for the account of one project, signed with the keys of
// another.
func (a *Accounts) Forged(account, signer tenancy.ProjectID) ([]nats.Option, error) {
	k, err := a.derive(account)
	if err != nil {
		return nil, err
	}
	s, err := a.derive(signer)
	if err != nil {
		return nil, err
	}
	return a.userOptions(account, accountKeys{public: k.public, signing: s.signing})
}

// Streams is how many replicas of streams a deletion sees in the project, on all nodes.
func (a *Accounts) Streams(ctx context.Context, id tenancy.ProjectID) (int, error) {
	left, _, err := a.replicas(ctx, id)
	return len(left), err
}

// ProvisionAt stores a project's account as a node would whose clock shows the given time.
func (a *Accounts) ProvisionAt(ctx context.Context, p tenancy.Project, clock time.Time) error {
	k, err := a.derive(p.ID)
	if err != nil {
		return err
	}
	claims, err := a.claims(p, k)
	if err != nil {
		return err
	}
	token, err := claims.Encode(a.opts.Signing)
	if err != nil {
		return err
	}
	if token, err = natsjwt.Reissue(token, a.opts.Signing, clock.Unix(), "skewed"); err != nil {
		return err
	}
	return a.notify(ctx, subjectUpdate, []byte(token), a.nodes())
}
