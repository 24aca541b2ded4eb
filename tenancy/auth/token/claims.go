package token

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
	"uuid"

	"dms/tenancy"
)

// claims are the content of a token. The names are short, because each request carries them.
type claims struct {
	ID          string              `json:"jti"` // random; names the token in the audit trail and in revocations
	Origins     []string            `json:"org,omitempty"`
	Issuer      string              `json:"iss"`
	Subject     string              `json:"sub"`
	Name        string              `json:"name,omitempty"`
	KeyID       string              `json:"key,omitempty"`
	Generation  int                 `json:"gen,omitempty"` // of the key
	Unscoped    bool                `json:"uns,omitempty"` // the token is for no project
	Project     tenancy.ProjectID   `json:"prj,omitempty"`
	ProjectName string              `json:"prn,omitempty"`
	Roles       []tenancy.Role      `json:"rol,omitempty"`
	Queues      map[string][]string `json:"que,omitempty"`
	Offers      []offer             `json:"off,omitempty"` // only if unscoped
	Certificate string              `json:"x5t,omitempty"` // SHA-256 of the client certificate it is bound to
	Issued      int64               `json:"iat"`           // Unix seconds
	Expires     int64               `json:"exp"`           // Unix seconds
}

// offer is a project for which the token can be exchanged.
type offer struct {
	Project tenancy.ProjectID   `json:"p"`
	Name    string              `json:"n,omitempty"`
	Roles   []tenancy.Role      `json:"r"`
	Queues  map[string][]string `json:"q,omitempty"`
}

func newClaims(id tenancy.Identity, issued, expires time.Time) (claims, error) {
	if id.Subject == "" || id.Issuer == "" {
		return claims{}, errors.New("the identity has no issuer or no subject")
	}
	unscoped := len(id.Grants) == 0 && id.Offers != nil
	if len(id.Origins) > maxOrigins {
		return claims{}, ErrTooOften
	}
	if len(id.Grants) != 1 && !unscoped {
		return claims{}, fmt.Errorf("the identity holds %d projects, expected 1", len(id.Grants))
	}
	c := claims{
		ID: uuid.New().String(), Origins: id.Origins, Issuer: id.Issuer, Subject: id.Subject, Name: id.Name,
		KeyID: id.KeyID, Generation: id.KeyGeneration, Unscoped: unscoped,
		Certificate: id.Certificate.String(), Issued: issued.Unix(), Expires: expires.Unix(),
	}
	for project, grant := range id.Grants {
		c.Project, c.ProjectName, c.Roles, c.Queues = project, grant.Name, grant.Roles, tenancy.PermissionNames(grant.Queues)
	}
	if unscoped {
		for project, grant := range id.Offers {
			c.Offers = append(c.Offers, offer{project, grant.Name, grant.Roles, tenancy.PermissionNames(grant.Queues)})
		}
		slices.SortFunc(c.Offers, func(a, b offer) int { return bytes.Compare([]byte(a.Project), []byte(b.Project)) })
	}
	_, err := c.read()
	return c, err
}

func decode(plain []byte) (contents, error) {
	var c claims
	if err := decodeStrictly(plain, &c); err != nil {
		return contents{}, err
	}
	o, err := c.read()
	return contents{Opened: o}, err
}

// decodeStrictly rejects unknown claims, which may be restrictions of a later version.
func decodeStrictly(plain []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(plain))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("claims: %w", err)
	}
	return nil
}

// read checks the claims before sealing and after opening. A later version's token may have unknown roles.
func (c claims) read() (Opened, error) {
	if c.Subject == "" || c.Issuer == "" {
		return Opened{}, errors.New("no issuer or no subject")
	}
	if ttl := c.Expires - c.Issued; ttl < 0 || ttl > int64(MaxTTL/time.Second) {
		return Opened{}, fmt.Errorf("lifetime of %d s is out of range", ttl)
	}
	id := tenancy.Identity{
		Issuer: c.Issuer, Subject: c.Subject, Name: c.Name, KeyID: c.KeyID, KeyGeneration: c.Generation, Origins: c.Origins,
	}
	if c.Certificate != "" {
		var err error
		if id.Certificate, err = tenancy.ParseThumbprint(c.Certificate); err != nil {
			return Opened{}, err
		}
	}
	if c.Unscoped {
		if c.Project != "" || len(c.Roles) > 0 || len(c.Queues) > 0 {
			return Opened{}, errors.New("an unscoped token has a project")
		}
		id.Offers = make(map[tenancy.ProjectID]tenancy.Grant, len(c.Offers))
		for _, o := range c.Offers {
			grant, err := readGrant(o)
			if err != nil {
				return Opened{}, err
			}
			if _, ok := id.Offers[o.Project]; ok {
				return Opened{}, fmt.Errorf("project %s is offered twice", o.Project)
			}
			id.Offers[o.Project] = grant
		}
	} else {
		grant, err := readGrant(offer{c.Project, c.ProjectName, c.Roles, c.Queues})
		if err != nil {
			return Opened{}, err
		}
		if len(c.Offers) > 0 {
			return Opened{}, errors.New("a project-scoped token lists other projects")
		}
		id.Grants = map[tenancy.ProjectID]tenancy.Grant{c.Project: grant}
	}
	return Opened{
		ID: c.ID, Identity: id,
		Issued: time.Unix(c.Issued, 0).UTC(), Expires: time.Unix(c.Expires, 0).UTC(),
	}, nil
}

func readGrant(o offer) (tenancy.Grant, error) {
	if _, err := tenancy.ParseProjectID(string(o.Project)); err != nil {
		return tenancy.Grant{}, err
	}
	for _, r := range o.Roles {
		if _, err := tenancy.ParseRole(string(r)); err != nil {
			return tenancy.Grant{}, err
		}
	}
	queues, err := tenancy.ParsePermissions(o.Queues)
	return tenancy.Grant{Name: o.Name, Roles: o.Roles, Queues: queues}, err
}
