package facade

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/audit"
)

// defaultPage is how many records or projects a page has by default.
const defaultPage = 50

// auditItem is a record with its place. It has the members that are stored, because the hash is
// about these.
type auditItem struct {
	Sequence uint64 `json:"sequence"`
	audit.Record
	Hash []byte `json:"hash"`
}

type auditList struct {
	Records []auditItem `json:"records"`
	Next    string      `json:"next,omitempty"`
}

type auditReport struct {
	Intact  bool        `json:"intact"`
	Records int64       `json:"records"`
	First   uint64      `json:"first"`
	Last    uint64      `json:"last"`
	From    *time.Time  `json:"from,omitempty"`
	To      *time.Time  `json:"to,omitempty"`
	Head    []byte      `json:"head,omitempty"`
	Broken  *auditBreak `json:"broken,omitempty"`
}

type auditBreak struct {
	Sequence uint64 `json:"sequence"`
	Reason   string `json:"reason"`
}

func (a *API) listAudit(c *call) error {
	q, err := c.auditQuery()
	if err != nil {
		return err
	}
	page, err := a.o.Trail.Page(c.ctx(), c.trail(), q)
	if err != nil {
		return unavailable(err)
	}
	list := auditList{Records: make([]auditItem, len(page.Entries))}
	for i, e := range page.Entries {
		list.Records[i] = auditItem{Sequence: e.Sequence, Record: e.Record, Hash: e.Hash}
	}
	if page.Next > 0 {
		list.Next = auditCursor(q.OldestFirst, page.Next)
	}
	return c.encode(http.StatusOK, list)
}

func (a *API) verifyAudit(c *call) error {
	r, err := a.o.Trail.Verify(c.ctx(), c.trail())
	if err != nil {
		return unavailable(err)
	}
	report := auditReport{Intact: r.Broken == nil, Records: r.Records, First: r.First, Last: r.Last, Head: r.Head}
	if r.Records > 0 {
		report.From, report.To = &r.From, &r.To
	}
	if r.Broken != nil {
		report.Broken = &auditBreak{Sequence: r.Broken.Sequence, Reason: r.Broken.Reason}
	}
	return c.encode(http.StatusOK, report)
}

func (c *call) auditQuery() (audit.Query, error) {
	p := &c.query
	q := audit.Query{
		Action: p.single("action"), Actor: p.single("actor"), From: p.time("from"), To: p.time("to"),
		Limit:       p.number("limit", defaultPage, 1, audit.MaxPage, dms.BadParameters),
		OldestFirst: p.choice("order", "newest", "oldest") == "oldest",
	}
	if cursor := p.single("cursor"); cursor != "" {
		oldest, after, ok := parseAuditCursor(cursor)
		if !ok || oldest != q.OldestFirst {
			p.refuse(dms.Errorf(dms.BadParameters, "invalid cursor: use the next value of the previous page"))
		}
		q.After = after
	}
	return q, p.err
}

// A cursor has the direction of a list, and the record after which it goes on.
func auditCursor(oldest bool, after uint64) string {
	way := "n"
	if oldest {
		way = "o"
	}
	return base64.RawURLEncoding.EncodeToString([]byte(way + strconv.FormatUint(after, 10)))
}

func parseAuditCursor(s string) (oldest bool, after uint64, ok bool) {
	text, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(text) < 2 {
		return false, 0, false
	}
	after, err = strconv.ParseUint(string(text[1:]), 10, 64)
	if err != nil || after == 0 || !strings.ContainsRune("no", rune(text[0])) {
		return false, 0, false
	}
	oldest = text[0] == 'o'
	return oldest, after, s == auditCursor(oldest, after)
}
