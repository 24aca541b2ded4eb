package facade

import (
	"net/http"

	"dms/mapping/dms"
)

type purged struct {
	Source   dms.Source `json:"source"`
	DryRun   bool       `json:"dry_run"`
	Messages int64      `json:"messages"`
}

// purgeQueue removes messages, or says how many it would remove.
func (a *API) purgeQueue(c *call) error {
	p, err := parsePurge(c.body)
	if err != nil {
		return manageError(err)
	}
	n, err := a.o.Workbench.Purge(c.ctx(), c.queue, p)
	if err != nil {
		return err
	}
	return c.encode(http.StatusOK, purged{Source: p.Source, DryRun: p.DryRun, Messages: n})
}

func parsePurge(body []byte) (p dms.Purge, err error) {
	err = parseBody(body, members{
		{"source", into(&p.Source, text)}, {"group_id", into(&p.Group, optionalGroup)}, {"dry_run", into(&p.DryRun, boolean)},
		{"sequences", into(&p.Sequences, parseSequences)}, {"cause", into(&p.Cause, parseSelector)},
	}, "cause")
	if err != nil {
		return p, err
	}
	return p, p.Validate()
}
