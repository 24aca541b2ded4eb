package domain

import (
	"slices"

	"dms/tenancy"
)

// A SharedTopicRef is a topic of another project to which a queue may be subscribed.
type SharedTopicRef struct {
	Account, Name string // Name has no TopicPrefix
	Denied        bool   // the queue's policy does not allow the topic
}

// Label is the name under which the subscriber sees its subscription among the queue's groups.
func (t SharedTopicRef) Label() string { return t.Account + ":" + t.Name }

// AddSharedSubscription adds the queue's subscription to another project's topic to its groups, so that its own project monitors it
// too. ofOwner are the statistics of the topic's project.
func (q *QueueStats) AddSharedSubscription(t SharedTopicRef, ofOwner []QueueStats) {
	i := slices.IndexFunc(ofOwner, func(topic QueueStats) bool { return topic.Name == TopicPrefix+t.Name })
	if i < 0 {
		mayBeUnknown := slices.ContainsFunc(ofOwner, func(topic QueueStats) bool { return topic.Unknown })
		q.Complete = q.Complete && !mayBeUnknown
		return
	}
	topic := ofOwner[i]
	for _, g := range ofOwner[i].Groups {
		if !g.deliversTo(q.Ref.Project, q.Name) {
			continue
		}
		topic.Groups = nil
		g.Name, g.SharedTopic = t.Label(), &topic
		g.Suspended = g.Suspended || t.Denied && !g.Redirects
		q.Groups = append(slices.Clip(q.Groups), g)
	}
}

func (g GroupStats) deliversTo(project tenancy.ProjectID, queue string) bool {
	_, name := g.Subscriber.Shared()
	return g.Subscriber.Project == project && name == queue
}

// Source returns the queue or topic that stores the messages of a group that q lists.
func (g GroupStats) Source(q QueueStats) QueueStats {
	if g.SharedTopic != nil {
		return *g.SharedTopic
	}
	return q
}
