package keystone

import (
	"net/http"
	"time"

	"dms/facade/middleware"
	"dms/tenancy"
)

// tokenTime is the format of times in tokens. Clients need the final Z.
const tokenTime = "2006-01-02T15:04:05.000000Z"

const subjectTokenHeader = "X-Subject-Token"

type namedItem struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

type tokenUser struct {
	entityInDomain
	Federation *federation `json:"OS-FEDERATION,omitempty"`
}

type federation struct {
	Groups           []namedItem `json:"groups"`
	IdentityProvider idRef       `json:"identity_provider"`
	Protocol         idRef       `json:"protocol"`
}

type issuedToken struct {
	Token struct {
		ExpiresAt string          `json:"expires_at"`
		IssuedAt  string          `json:"issued_at"`
		Methods   []string        `json:"methods"`
		AuditIDs  []string        `json:"audit_ids,omitempty"`
		User      tokenUser       `json:"user"`
		Project   *entityInDomain `json:"project,omitempty"`
		Domain    *namedItem      `json:"domain,omitempty"`
		Roles     []namedItem     `json:"roles"`
		Catalog   []catalogEntry  `json:"catalog"`
	} `json:"token"`
}

type tokenInfo struct {
	id                 tenancy.Identity // with one grant, or with offers
	domain             bool             // scoped to the domain instead of a project
	method             string
	provider, protocol string // of a federated identity
	issued, expires    time.Time
}

func (a *Adapter) describeToken(r *http.Request, i tokenInfo) issuedToken {
	var t issuedToken
	t.Token.ExpiresAt = i.expires.UTC().Format(tokenTime)
	t.Token.IssuedAt = i.issued.UTC().Format(tokenTime)
	t.Token.Methods = []string{i.method}
	t.Token.User = tokenUser{entityInDomain: entityInDomain{userOf(i.id), a.domain()}}
	if i.id.TokenID != "" {
		t.Token.AuditIDs = []string{i.id.TokenID}
	}
	if i.id.KeyID == "" {
		t.Token.User.Federation = &federation{[]namedItem{}, idRef{i.provider}, idRef{i.protocol}}
	}
	t.Token.Roles = []namedItem{}
	var project tenancy.ProjectID
	if id, only := middleware.OnlyProject(i.id); only { // an identity provider's token may cover several projects
		project, t.Token.Project = id, &entityInDomain{namedItem{string(id), a.projectName(id, i.id.Grants[id])}, a.domain()}
		for _, role := range i.id.Grants[id].Roles {
			t.Token.Roles = append(t.Token.Roles, namedItem{string(role), string(role)})
		}
		if len(i.id.Grants[id].Queues) > 0 { // queue permissions appear as a pseudo-role
			t.Token.Roles = append(t.Token.Roles, namedItem{"queues", "queues"})
		}
	}
	if i.domain {
		t.Token.Domain = new(a.domain())
	}
	t.Token.Catalog = a.catalog(r, project)
	return t
}
