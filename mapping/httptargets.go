package mapping

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

func newPushConfig(o Options) (c push.Config, err error) {
	if c.Pusher, c.Compile = o.Pusher, o.CompileEndpoint; o.Pusher != nil {
		c.Secrets, err = push.NewSecrets(o.TargetKeys)
	}
	return c, err
}

// CheckHTTPTarget validates next; old may be nil. It skips an unchanged URL, so that a target with a disallowed one can be paused.
func (b *Broker) CheckHTTPTarget(old, next *domain.GroupTarget) error {
	switch t := next.HTTP; {
	case b.Node.Targets.Pushing.Pusher == nil, next.IsSubscription() && b.Node.Targets.Pushing.Compile == nil:
		return push.ErrDisabled
	case next.Queue != domain.Destination{}:
		return errcode.Errorf(errcode.BadManageBody, "a target has either a queue or a URL")
	case old.IsHTTP() && old.HTTP.URL == t.URL:
		return t.Validate()
	default:
		return cmp.Or(t.Validate(), b.Node.Targets.Pushing.Pusher.CheckURL(t.URL), checkNewOrigin(old, t))
	}
}

// checkNewOrigin rejects a new scheme, host or port that keeps the stored Authorization value, which would reveal it to that server.
func checkNewOrigin(old *domain.GroupTarget, next *domain.HTTPTarget) error {
	keepsValue := old.IsHTTP() && old.HTTP.SealedAuthorization != "" && next.Authorization == nil
	if keepsValue && push.CanonicalOrigin(old.HTTP.URL) != push.CanonicalOrigin(next.URL) {
		return errcode.Errorf(errcode.BadManageBody, "target.url has a new scheme, host or port; set target.authorization again in the same update, or remove it")
	}
	return nil
}

// HasTargetSecret reports whether secret is the request-signing secret that is stored, encrypted, in the HTTP target t.
func (b *Broker) HasTargetSecret(id tenancy.ProjectID, t *domain.HTTPTarget, secret domain.TargetSecret) bool {
	return secret != "" && subtle.ConstantTimeCompare(b.Node.Targets.Pushing.Secrets.Open(id, t.Sealed), []byte(secret)) == 1
}

// HasTargetAuthorization is HasTargetSecret for the Authorization value.
func (b *Broker) HasTargetAuthorization(id tenancy.ProjectID, t *domain.HTTPTarget, value domain.TargetSecret) bool {
	stored, _ := b.Node.Targets.Pushing.Secrets.OpenAuthorization(id, t)
	return value != "" && subtle.ConstantTimeCompare([]byte(stored), []byte(value)) == 1
}

// sealTarget validates a change of target; either can be nil. It returns next, or for an HTTP target a copy with encrypted secrets.
func (s *session) sealTarget(old, next *domain.GroupTarget) (*domain.GroupTarget, error) {
	if old != nil && old.IsHTTP() != next.IsHTTP() {
		return nil, errcode.Errorf(errcode.BadManageBody, "a target cannot change between a queue and a URL; create another group")
	}
	if !next.IsHTTP() {
		return next, nil
	}
	if err := s.b.CheckHTTPTarget(old, next); err != nil {
		return nil, err
	}
	target, endpoint := *next, *next.HTTP
	if endpoint.Sealed, endpoint.SealedAuthorization = "", ""; old != nil {
		endpoint.Sealed, endpoint.SealedAuthorization = old.HTTP.Sealed, old.HTTP.SealedAuthorization
	}
	if endpoint.Secret != "" && !s.b.HasTargetSecret(s.store.ID, &endpoint, endpoint.Secret) {
		if err := domain.CheckNewSecret("target.secret", string(endpoint.Secret)); err != nil {
			return nil, err
		}
		endpoint.Sealed = s.b.Node.Targets.Pushing.Secrets.Seal(s.store.ID, []byte(endpoint.Secret))
	}
	switch value := endpoint.Authorization; {
	case value == nil:
	case *value == "":
		endpoint.SealedAuthorization = ""
	case !s.b.HasTargetAuthorization(s.store.ID, &endpoint, *value):
		endpoint.SealedAuthorization = s.b.Node.Targets.Pushing.Secrets.SealAuthorization(s.store.ID, &endpoint)
	}
	endpoint.Secret, endpoint.Authorization, target.HTTP = "", nil, &endpoint
	return &target, nil
}

// reserveSealed stores a placeholder of the encrypted length for each secret of t, so that the caller can check the final size.
func reserveSealed(stored *schema.HTTPTarget, t *domain.HTTPTarget) {
	placeholder := func(value domain.TargetSecret) string {
		if value == "" {
			return ""
		}
		return strings.Repeat("x", push.SealedLen(len(value)))
	}
	if stored.Sealed = cmp.Or(placeholder(t.Secret), stored.Sealed); t.Authorization != nil {
		stored.SealedAuthorization = placeholder(*t.Authorization)
	}
}

// recordMissingSecrets flags the secrets that are missing or cannot be decrypted, such as those of another project or cluster.
func (s *session) recordMissingSecrets(t *domain.GroupTarget, status *domain.TargetStatus) {
	if t.IsHTTP() {
		status.NeedsSecret = !t.IsSubscription() && s.b.Node.Targets.Pushing.Secrets.Open(s.store.ID, t.HTTP.Sealed) == nil
		_, status.NeedsAuthorization = s.b.Node.Targets.Pushing.Secrets.OpenAuthorization(s.store.ID, t.HTTP)
	}
}

// ResealTargets re-encrypts the secrets of a project's HTTP targets with the newest key. It skips secrets that no key can
// decrypt, and does not resume hibernating queues. It fails for a frozen project that still needs an older key.
func (b *Broker) ResealTargets(ctx context.Context, id tenancy.ProjectID) error {
	s, release, err := b.readingSession(ctx, id)
	if err != nil {
		return err
	}
	defer release()
	queues, err := s.store.Catalog.ListUncached(ctx)
	if err != nil {
		return err
	}
	outdated := func(g schema.Group) bool { return s.reseal(&g) }
	for _, listed := range queues {
		if listed.Record == nil || !slices.ContainsFunc(listed.Record.Groups, outdated) {
			continue
		}
		if frozen, _ := b.Host.Projects.Suspended(id); frozen {
			return fmt.Errorf("project %s needs an older sealing key until it is unfrozen or deleted: %w", id, tenancy.ErrFrozen)
		}
		q, failed := s.store.Queue(ctx, listed.Ref.Queue)
		if failed == nil {
			// A running coordinator has already decrypted the secret, so it needs no notification.
			_, failed = s.store.ChangeExisting(ctx, q, func(r *schema.Record) error {
				for i := range r.Groups {
					s.reseal(&r.Groups[i])
				}
				return nil
			})
		}
		if !store.Has(failed, errcode.QueueNotFound) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// reseal re-encrypts the secrets of a group's HTTP target with the newest key.
func (s *session) reseal(g *schema.Group) (changed bool) {
	r := g.Routing()
	if !r.Target.IsHTTP() {
		return false
	}
	if changed = s.b.Node.Targets.Pushing.Secrets.Reseal(s.store.ID, r.Target.HTTP); changed {
		g.SetRouting(r)
	}
	return changed
}

// reviseSubscriptions increments the revision of each SNS subscription that signs messages, delivers over HTTP or needs a grant. These
// depend on the topic's attributes, which the coordinator rereads only when a revision changes.
func reviseSubscriptions(r *schema.Record) (revised bool) {
	for i := range r.Groups {
		routing := r.Groups[i].Routing()
		t := routing.Target
		if t.IsSubscription() && (t.IsHTTP() || t.SNS["SignMessages"] == "true" || t.Subscriber != "") {
			r.Groups[i].SetRouting(routing)
			revised = true
		}
	}
	return revised
}
