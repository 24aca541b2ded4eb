package domain

import (
	"strings"
	"uuid"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// QueueID is a random UUID of 36 lower-case characters. It is never reused.
type QueueID string

// GroupID is "g-" and a random UUID with 36 lower-case characters.
type GroupID string

// Handle names a delivery, so that it can be acknowledged.
type Handle string

// MessageID is the id of a stored message. A send returns it if the producer wants that.
type MessageID string

type QueueRef struct {
	Project tenancy.ProjectID `json:"Project"`
	Queue   QueueID           `json:"Queue"`
}

type GroupRef struct {
	QueueRef
	Group GroupID `json:"Group"`
}

func NewQueueID() QueueID { return QueueID(uuid.New().String()) }

func NewGroupID() GroupID { return GroupID("g-" + uuid.New().String()) }

// ParseQueueID accepts only the form of QueueID. Otherwise the error is BadQueueID.
func ParseQueueID(s string) (QueueID, error) {
	if !canonicalUUID(s) {
		return "", errcode.Errorf(errcode.BadQueueID, "the queue ID is not a UUID of 36 lower-case characters")
	}
	return QueueID(s), nil
}

// ParseGroupID accepts only the form of GroupID. Otherwise the error is BadGroupID.
func ParseGroupID(s string) (GroupID, error) {
	rest, ok := strings.CutPrefix(s, "g-")
	if !ok || !canonicalUUID(rest) {
		return "", errcode.Errorf(errcode.BadGroupID, `the group ID is not "g-" and a UUID of 36 lower-case characters`)
	}
	return GroupID(s), nil
}

func canonicalUUID(s string) bool {
	id, err := uuid.Parse(s)
	return err == nil && id.String() == s
}
