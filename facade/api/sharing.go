package api

// Share is the request to share a queue or topic. It has either an account with its uses, or a topic that may deliver to the queue.
type Share struct {
	Account  string   `json:"account,omitzero"`
	Uses     []string `json:"uses,omitzero"`
	TopicARN string   `json:"topic_arn,omitzero"`
}

// Unshare is the request to stop sharing. An account without uses means all its uses and topics.
type Unshare struct {
	Share
	DryRun bool `json:"dry_run,omitzero"`
	// DeleteSubscriptions has the IDs of the subscriptions whose deletion is confirmed.
	DeleteSubscriptions []string `json:"delete_subscriptions,omitzero"`
}

// SharingResult is the response to Share and Unshare.
type SharingResult struct {
	Account    string   `json:"account"`
	DryRun     bool     `json:"dry_run,omitzero"`
	Actions    []string `json:"actions"`    // all that the resulting policy offers to the account
	Statements []string `json:"statements"` // that the request adds or removes
	// Remaining names the statements that were written by hand, and still grant access that Unshare was to end.
	Remaining     []string            `json:"remaining_statements"`
	Subscriptions []EndedSubscription `json:"subscriptions"`
	Warnings      []string            `json:"warnings"`
}

// EndedSubscription is a subscription that Unshare ends.
type EndedSubscription struct {
	ID       string `json:"id"`
	Name     string `json:"name"`     // ACCOUNT:NAME of the other project's queue or topic
	Messages int64  `json:"messages"` // that its deletion loses
	Deleted  bool   `json:"deleted"`
}
