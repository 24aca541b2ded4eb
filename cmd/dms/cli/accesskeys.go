package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"dms/deploy/keyring"
	"dms/facade/api"

	"github.com/spf13/cobra"
)

func newKey() *cobra.Command {
	list := call("list", "List the project's access keys", func(s *session, _ []string) error {
		all, err := s.records("/access-keys", url.Values{}, "access_keys", math.MaxInt)
		keys, err := decodeRecords[api.AccessKey](all, err)
		if err != nil {
			return err
		}
		table := tableOf(all, "id", "roles", "description", "last_used_at", "expires_at")
		table[0] = append(table[0], "QUEUES")
		for i, k := range keys {
			var queues []string
			for _, q := range k.Queues {
				queues = append(queues, api.Value(q.Queue))
			}
			table[i+1] = append(table[i+1], strings.Join(queues, ","))
		}
		return s.Show(all, table)
	}, "dms key list")
	show := call("show KEY", "Show an access key and its permissions", func(s *session, args []string) error {
		return s.showResponse(http.MethodGet, keyPath(args[0]), nil)
	}, `dms key show "$KEY"`)
	var o keyOptions
	create := call("create", "Create an access key; the secret is shown once", func(s *session, _ []string) error {
		body, err := o.request(s)
		if err != nil {
			return err
		}
		_, err = s.issueSecret("/access-keys", body)
		return err
	}, "dms key create --role producer --description shop --expires-in 90d", "dms key create --queue orders --permission observe,consume",
		"dms key create --queue orders --permission produce --basic-auth")
	o.flags(create, "producer", "consumer")
	var change keyOptions
	update := call("update KEY", "Update an access key", func(s *session, args []string) error {
		body, err := change.request(s)
		if err != nil {
			return err
		}
		if reflect.ValueOf(body).IsZero() {
			return errNoChange
		}
		return s.updateKey(args[0], body)
	}, `dms key update "$KEY" --expires-in 24h`)
	change.flags(update)
	var overlap time.Duration
	rotate := call("rotate KEY", "Rotate an access key's secret", func(s *session, args []string) error {
		if args[0] == string(keyring.Sealing) || args[0] == string(keyring.Store) {
			return Usage(`"dms key" manages access keys; rotate a key of the cluster with "dms keys rotate"`)
		}
		return s.rotateKey(args[0], overlap)
	}, `dms key rotate "$KEY" --overlap 1h`)
	rotate.Flags().DurationVar(&overlap, "overlap", 24*time.Hour, "how long the previous secret stays valid")
	rotate.Long = `Rotate an access key's secret. A key has at most two secrets, so a secret that is still in the
overlap of an earlier rotation ends at once.`
	remove := call("delete KEY", "Delete an access key and revoke its tokens, or revoke temporary credentials", func(s *session, args []string) error {
		return s.delete(keyPath(args[0]), newDeletion("access key %q", args[0]))
	}, `dms key delete "$KEY"`)
	Destructive(remove)
	cmd := Family("key", "Manage the access keys of clients", list, show, create, update, rotate, remove)
	cmd.Aliases = []string{"access-key"}
	cmd.Long = `Manage the access keys of clients. For the cluster's encryption keys, see "dms keys".`
	return cmd
}

func keyPath(id string) string { return "/access-keys/" + url.PathEscape(id) }

// issueSecret creates or rotates a key, and shows its secret.
func (s *session) issueSecret(path string, body any) (key api.AccessKey, _ error) {
	response, err := s.postOnce(path, body)
	if err != nil {
		return key, err
	}
	if err := json.Unmarshal(response, &key); err != nil {
		return key, fmt.Errorf("decode the response: %w", err)
	}
	shown := struct {
		ID     string `json:"id"`
		Secret string `json:"secret"`
	}{key.ID, key.Secret}
	return key, s.Show(shown, [][]string{{"ID", "SECRET"}, {key.ID, key.Secret}})
}

// updateKey also reports the former and the new expiry, because --expires-in can shorten a key's lifetime.
func (s *session) updateKey(id string, change api.KeyChange) error {
	if !change.Expires.Given {
		return s.showResponse(http.MethodPatch, keyPath(id), change)
	}
	var before, after api.AccessKey
	if err := s.Call(s.cmd.Context(), http.MethodGet, keyPath(id), nil, &before); err != nil {
		return err
	}
	var response json.RawMessage
	if err := s.Call(s.cmd.Context(), http.MethodPatch, keyPath(id), change, &response); err != nil {
		return err
	}
	if err := json.Unmarshal(response, &after); err != nil {
		return fmt.Errorf("decode the response: %w", err)
	}
	s.cmd.PrintErrf("dms: the expiry was %s, and is now %s\n", expiryOf(before), expiryOf(after))
	return s.showDetails(response)
}

func expiryOf(key api.AccessKey) string { return cmp.Or(moment(api.Value(key.Expires)), "never") }

// rotateKey also reports when each of the former secrets ends.
func (s *session) rotateKey(id string, overlap time.Duration) error {
	var before api.AccessKey
	if err := s.Call(s.cmd.Context(), http.MethodGet, keyPath(id), nil, &before); err != nil {
		return err
	}
	after, err := s.issueSecret(keyPath(id)+"/rotate", object{"overlap_seconds": overlap.Seconds()})
	if err != nil {
		return err
	}
	rotated := api.Value(after.Rotated)
	if end := formerSecretEnd(before); end.After(rotated) {
		s.cmd.PrintErrf("dms: the secret from before the rotation of %s has ended now, instead of at %s\n", moment(api.Value(before.Rotated)), moment(end))
	}
	if end := formerSecretEnd(after); end.After(rotated) {
		s.cmd.PrintErrf("dms: the previous secret stays valid until %s\n", moment(end))
	} else {
		s.cmd.PrintErrln("dms: the previous secret has ended")
	}
	return nil
}

// formerSecretEnd returns when the secret from before a key's last rotation ends, or the zero time if there is none.
func formerSecretEnd(key api.AccessKey) time.Time {
	end := api.Value(key.OverlapEnds)
	if key.Expires != nil && key.Expires.Before(end) {
		return *key.Expires
	}
	return end
}

type keyOptions struct {
	description                string
	roles, queues, permissions []string
	lifetime                   time.Duration
	basicAuth                  bool
}

func (o *keyOptions) flags(cmd *cobra.Command, defaultRoles ...string) {
	f := cmd.Flags()
	f.StringVar(&o.description, "description", "", "description of the key")
	allowEmpty(cmd, "description")
	f.StringSliceVar(&o.roles, "role", defaultRoles, "viewer, producer, consumer, manager or operator; repeatable")
	f.StringSliceVar(&o.queues, "queue", nil, "restrict the key to this queue, a prefix such as 'payments*', or the ARN of another project's queue or topic; repeatable")
	f.StringSliceVar(&o.permissions, "permission", nil, "with --queue: observe, produce, consume, inspect or manage; repeatable")
	f.DurationVar(&o.lifetime, "expires-in", 0, "time until the key expires; 0 is never, if the service allows that")
	f.BoolVar(&o.basicAuth, "basic-auth", false, "allow HTTP Basic authentication, for a key that can only send")
}

func (o *keyOptions) request(s *session) (body api.KeyChange, _ error) {
	body.Description, body.BasicAuth = ifChanged(s, "description", o.description), ifChanged(s, "basic-auth", o.basicAuth)
	switch {
	case s.changed("queue") && s.changed("role"):
		return body, Usage("--queue cannot be combined with --role")
	case s.changed("queue") || s.changed("permission"):
		if len(o.queues) == 0 || len(o.permissions) == 0 {
			return body, Usage("--queue and --permission must be set together")
		}
		for _, name := range o.queues {
			if !strings.Contains(name, "*") && !isARN(name) {
				q, err := s.queue(name)
				if err != nil {
					return body, err
				}
				name = q.ID
			}
			body.Queues = append(body.Queues, api.QueueGrant{Queue: &name, Permissions: o.permissions})
		}
	case o.basicAuth && len(o.roles) > 0 && !s.changed("role"): // the default roles can also receive
		body.Roles = []string{"producer"}
	case len(o.roles) > 0:
		body.Roles = o.roles
	}
	if body.Expires.Given = s.changed("expires-in"); o.lifetime != 0 {
		body.Expires = api.Set(time.Now().Add(o.lifetime).UTC().Format(time.RFC3339))
	}
	return body, nil
}
