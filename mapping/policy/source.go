package policy

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/tenancy"
)

// Keys of domain.NewQueue.SQS.
const (
	queueKey = "Policy"
	topicKey = "sns.Policy"
	// markerKey holds the queue's name, a digest, and ACCOUNT=PROJECT for each grantee. The digest covers the project, that name, the
	// grantees and the text. Version 0.7.0, which stored policies without enforcing them, keeps the entry when it replaces the text, and
	// a restore copies it. In both cases the digest no longer matches, and the policy grants nothing until it is set again.
	markerKey = "dms.policy-set"
)

// Source is a stored policy with the queue or topic that it belongs to.
type Source struct {
	Project tenancy.ProjectID
	Account string // the project's AWS account number
	Name    string // of the queue, with domain.TopicPrefix for a topic
	Text    string
	marker  string
}

// SourceOf returns the policy among the stored attributes of a queue or topic.
func SourceOf(project tenancy.ProjectID, account, name string, stored map[string]string) Source {
	s := Source{Project: project, Account: account, Name: name, Text: stored[queueKey], marker: stored[markerKey]}
	if s.IsTopic() {
		s.Text = stored[topicKey]
	}
	return s
}

// WithText returns a copy of the stored attributes of the named queue or topic, with another policy.
func WithText(stored map[string]string, name, text string) map[string]string {
	next := make(map[string]string, len(stored)+1)
	maps.Copy(next, stored)
	if strings.HasPrefix(name, domain.TopicPrefix) {
		next[topicKey] = text
	} else {
		next[queueKey] = text
	}
	return next
}

// Confirm records in the stored attributes that the owner has set the policy, and which project each account of its grants means.
// An account number is too short to identify a project for good: one that nobody has yet can be obtained by choosing a project ID.
func (s Source) Confirm(stored map[string]string, grantees map[string]tenancy.ProjectID) {
	if stored[markerKey] = s.markerFor(grantees); s.Text == "" {
		delete(stored, markerKey)
	}
}

// Deactivate undoes Confirm, so that the policy grants nothing until it is set again. Its Deny statements stay in effect.
func (s Source) Deactivate(stored map[string]string) {
	if s.marker != "" {
		stored[markerKey], _, _ = strings.Cut(s.marker, " ")
	}
}

func (s Source) markerFor(grantees map[string]tenancy.ProjectID) string {
	var list []byte
	for _, account := range slices.Sorted(maps.Keys(grantees)) {
		list = fmt.Appendf(list, " %s=%s", account, grantees[account])
	}
	return fmt.Sprintf("%s %x%s", s.Name, sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s\n%s", s.Project, s.Name, list, s.Text)), list)
}

// Grantees returns what Confirm has recorded, or nil if the policy was replaced or copied since.
func (s Source) Grantees() map[string]tenancy.ProjectID {
	grantees := make(map[string]tenancy.ProjectID)
	for field := range strings.FieldsSeq(s.marker) {
		if account, project, ok := strings.Cut(field, "="); ok {
			grantees[account] = tenancy.ProjectID(project)
		}
	}
	if len(grantees) == 0 || s.marker != s.markerFor(grantees) {
		return nil
	}
	return grantees
}

// IsTopic reports whether the policy belongs to a topic.
func (s Source) IsTopic() bool { return strings.HasPrefix(s.Name, domain.TopicPrefix) }

// Kind returns "queue" or "topic".
func (s Source) Kind() string {
	if s.IsTopic() {
		return "topic"
	}
	return "queue"
}

func (s Source) shortName() string { return strings.TrimPrefix(s.Name, domain.TopicPrefix) }

// matches reports whether an element of Resource means this queue or topic. A Deny must survive a restore into another project or
// under another name, so it matches in any account, and also by the name under which it was set.
func (s Source) matches(pattern string, deny bool) bool {
	if account, name, ok := strings.Cut(strings.TrimPrefix(pattern, "/"), "/"); ok && pattern[0] == '/' { // the form of 2008
		pattern = "arn:aws:sqs::" + account + ":" + name
	}
	pattern = withoutRegion(pattern)
	if !deny {
		return glob(pattern, ARN(s.Account, s.Name))
	}
	account := s.Account
	if named := accountOf(pattern); named != "" {
		account = named
	}
	original, _, _ := strings.Cut(s.marker, " ")
	return glob(pattern, ARN(account, s.Name)) || original != "" && glob(pattern, ARN(account, original))
}
