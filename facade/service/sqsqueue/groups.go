package sqsqueue

import "encoding/json"

// UnreachedGroup is an element of the attribute Groups: a consumer group, with the messages that SQS clients can neither receive nor
// count. The SQS group is listed only while it stores dead letters, and without its backlog.
type UnreachedGroup struct {
	Name        string `json:"name"`
	SQS         bool   `json:"sqs,omitzero"`
	Backlog     int64  `json:"backlog"`
	DeadLetters int64  `json:"dead_letters"`
}

// SetUnreachedGroups sets the attribute Groups, unless there are none.
func (a Attributes) SetUnreachedGroups(groups []UnreachedGroup) {
	if len(groups) == 0 {
		return
	}
	text, _ := json.Marshal(groups) // its types cannot fail
	a[Groups] = string(text)
}

// UnreachedGroups returns the value of the attribute Groups.
func (a Attributes) UnreachedGroups() (groups []UnreachedGroup) {
	_ = json.Unmarshal([]byte(a[Groups]), &groups) // only DMS reports the attribute
	return groups
}
