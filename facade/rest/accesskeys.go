package rest

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// defaultOverlap is how long the old secret stays valid after a rotation.
const defaultOverlap = 24 * time.Hour

func newAccessKeyItem(k tenancy.AccessKey, secret accesskey.Secret) api.AccessKey {
	item := api.AccessKey{
		ID: k.ID, Secret: string(secret), Description: k.Description, Roles: append([]tenancy.Role{}, k.Roles...), Queues: []api.QueueGrant{},
		Created: timeOrNil(k.Created), CreatedBy: k.CreatedBy, Expires: timeOrNil(k.Expires), LastUsed: timeOrNil(k.LastUsed),
		Rotated: timeOrNil(k.Rotated), OverlapEnds: timeOrNil(k.OverlapEnd), Deletable: !k.Configured, BasicAuth: k.BasicAuth,
	}
	for queue, permissions := range k.Queues {
		item.Queues = append(item.Queues, api.QueueGrant{Queue: &queue, Permissions: convert(permissions, tenancy.Permission.String)})
	}
	slices.SortFunc(item.Queues, func(a, b api.QueueGrant) int { return strings.Compare(*a.Queue, *b.Queue) })
	return item
}

func (a *Adapter) listAccessKeys(c *middleware.Call) error {
	keys, err := a.AccessKeys.List(c.Context(), c.Project.ID)
	if err != nil {
		return apierror.Unavailable(err)
	}
	items := convert(keys, func(k tenancy.AccessKey) api.AccessKey { return newAccessKeyItem(k, "") })
	return c.JSON(http.StatusOK, api.AccessKeyList{AccessKeys: items, Total: count(len(keys))})
}

func (a *Adapter) showAccessKey(c *middleware.Call) error {
	keys, err := a.AccessKeys.List(c.Context(), c.Project.ID)
	if err != nil {
		return apierror.Unavailable(err)
	}
	for _, k := range keys {
		if k.ID == c.Item {
			return c.JSON(http.StatusOK, newAccessKeyItem(k, ""))
		}
	}
	return &errcode.Error{Code: errcode.AccessKeyNotFound}
}

func (a *Adapter) createAccessKey(c *middleware.Call) error {
	change, err := a.parseKeyChange(c)
	if err != nil {
		return err
	}
	n := tenancy.NewAccessKey{
		Description: api.Value(change.Description), KeyScope: api.Value(change.Scope), Expires: api.Value(change.Expires), BasicAuth: api.Value(change.BasicAuth),
	}
	if n.Request, err = idempotencyKey(c.Request.Header); err != nil {
		return err
	} else if n.Request != "" {
		n.Request += " " + string(c.Body)
	}
	k, secret, err := a.AccessKeys.Create(c.Context(), c.Project, c.Caller(), n)
	if err != nil {
		return apierror.Unavailable(err)
	}
	c.Info.Object.AccessKey = k.ID
	recordKey(c, nil, k)
	return c.JSON(http.StatusCreated, newAccessKeyItem(k, secret))
}

func (a *Adapter) changeAccessKey(c *middleware.Call) error {
	change, err := a.parseKeyChange(c)
	if err != nil {
		return err
	}
	before := a.keyBefore(c)
	k, err := a.AccessKeys.Change(c.Context(), c.Project.ID, c.Item, c.Caller(), change)
	if err != nil {
		return apierror.Unavailable(err)
	}
	recordKey(c, before, k)
	return c.JSON(http.StatusOK, newAccessKeyItem(k, ""))
}

func (a *Adapter) rotateAccessKey(c *middleware.Call) error {
	overlap, err := parseRotation(c.Body)
	if err != nil {
		return err
	}
	request, err := requestDigest(c)
	if err != nil {
		return err
	}
	k, secret, err := a.AccessKeys.Rotate(c.Context(), c.Project.ID, c.Item, c.Caller(), overlap, request)
	if err != nil {
		return apierror.Unavailable(err)
	}
	c.RecordChange("overlap_seconds", "", strconv.Itoa(int(overlap/time.Second)))
	return c.JSON(http.StatusOK, newAccessKeyItem(k, secret))
}

// deleteAccessKey also revokes temporary credentials, by their access key ID.
func (a *Adapter) deleteAccessKey(c *middleware.Call) error {
	err := a.AccessKeys.Delete(c.Context(), c.Project.ID, c.Item)
	if apierror.Is(err, errcode.AccessKeyNotFound) && c.Project.ID.OwnsTemporaryKey(c.Item) {
		err = a.Credentials.RevokeTemporary(c.Context(), c.Item, c.Caller())
	}
	if err != nil {
		return apierror.Unavailable(err)
	}
	return c.NoContent()
}

// parseKeyChange parses the fields of an access key. An empty list of roles or queues counts as given.
func (a *Adapter) parseKeyChange(c *middleware.Call) (tenancy.KeyChange, error) {
	req, err := decode.Body[api.KeyChange](c.Body)
	k := tenancy.KeyChange{Description: req.Description, BasicAuth: req.BasicAuth}
	if err != nil {
		return k, err
	}
	if req.Expires.Given {
		at, err := optional(req.Expires.Value, parseKeyExpiry)
		if k.Expires = &at; err != nil {
			return k, err
		}
	}
	if req.Roles == nil && req.Queues == nil {
		return k, nil
	}
	roles, badRoles := parseRoles(req.Roles)
	queues, err := a.parseQueueGrants(c, req.Queues)
	k.Scope = &tenancy.KeyScope{Roles: roles, Queues: queues}
	return k, cmp.Or(badRoles, err)
}

func parseKeyExpiry(text string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil || at.Year() > 9999 || at.IsZero() {
		return at, invalidf("expires_at must be a time such as 2030-01-31T12:00:00Z, or null")
	}
	return at.UTC().Truncate(time.Second), nil
}

func parseRoles(names []string) ([]tenancy.Role, error) {
	if len(names) > 5 {
		return nil, invalidf("roles has more than five elements, so a role is given twice")
	}
	return decode.Each("roles", names, func(name string) (tenancy.Role, error) {
		role, err := tenancy.ParseRole(name)
		if err != nil {
			err = invalidf("each role must be viewer, producer, consumer, manager or operator")
		}
		return role, err
	})
}

var namePrefix = regexp.MustCompile(`^(topic:[\w.-]{0,80}|[\w.-]{1,80})\*$`)

func (a *Adapter) parseQueueGrants(c *middleware.Call, grants []api.QueueGrant) (map[string][]tenancy.Permission, error) {
	if grants == nil {
		return nil, nil
	}
	if len(grants) > tenancy.MaxKeyQueues {
		return nil, invalidf("a key can be limited to at most %d queues", tenancy.MaxKeyQueues)
	}
	queues := make(map[string][]tenancy.Permission)
	_, err := decode.Each("queues", grants, func(g api.QueueGrant) (string, error) {
		key, err := optional(g.Queue, func(text string) (string, error) { return a.parseGrantedQueue(c, text, g.Permissions) })
		switch _, twice := queues[key]; {
		case err != nil:
		case key == "":
			err = invalidf("an entry of queues has no queue_id")
		case twice:
			err = invalidf("queue %s is given twice", key)
		default:
			queues[key], err = parsePermissions(g.Permissions)
		}
		return key, err
	})
	return queues, err
}

// parseGrantedQueue returns the key of tenancy.Grant.Queues for an ID, a prefix or an ARN.
func (a *Adapter) parseGrantedQueue(c *middleware.Call, text string, permissions []string) (string, error) {
	switch {
	case strings.HasPrefix(text, "arn:"):
		return a.parseSharedQueue(c, text, permissions)
	case namePrefix.MatchString(text):
		return text, nil
	case strings.Contains(text, "*"):
		return "", invalidf(`a prefix is the start of a queue name and one "*", such as payments* or topic:payments*`)
	}
	id, err := c.ParseQueueID(text)
	return string(id), err
}

// parseSharedQueue looks nothing up, so that it reveals nothing about the other project.
func (a *Adapter) parseSharedQueue(c *middleware.Call, arn string, permissions []string) (string, error) {
	account, name, ok := policy.ParseARN(arn)
	allowed := []string{tenancy.Observe.String(), tenancy.Produce.String(), tenancy.Consume.String()}
	if strings.HasPrefix(name, domain.TopicPrefix) {
		allowed = []string{tenancy.Produce.String()}
	}
	switch {
	case !ok:
		return "", invalidf("an ARN must name one queue or topic, as in arn:aws:sqs:REGION:ACCOUNT:NAME, and cannot have wildcards")
	case account == a.svc.Account(c):
		return "", invalidf("%s is in this project: give its ID instead", arn)
	case slices.ContainsFunc(permissions, func(p string) bool { return !slices.Contains(allowed, p) }):
		return "", invalidf("%s is in another project, so a key can have only these permissions on it: %s", arn, strings.Join(allowed, ", "))
	}
	return policy.ARN(account, name), nil
}

func parsePermissions(names []string) (all []tenancy.Permission, _ error) {
	for _, name := range names {
		p, err := tenancy.ParseQueuePermission(name)
		if err != nil || slices.Contains(all, p) {
			return nil, invalidf("each of permissions must be observe, produce, consume, manage or inspect, without duplicates")
		}
		all = append(all, p)
	}
	return all, nil
}

// parseRotation reads for how long the old secret stays valid. The body may be missing.
func parseRotation(body []byte) (time.Duration, error) {
	if len(body) == 0 {
		return defaultOverlap, nil
	}
	req, err := decode.Body[api.Rotation](body)
	return time.Duration(api.ValueOr(req.Overlap, int(defaultOverlap/time.Second))) * time.Second, err
}
