package domain

import (
	"slices"
	"strings"

	"dms/tenancy"
)

// A SharedTopicRef is a topic of another project to which a queue may be subscribed.
type SharedTopicRef struct {
	Account, Name string // Name has no TopicPrefix
	Denied        bool   // the queue's policy does not allow the topic
}

// AddSharedSubscriptions adds a project's subscriptions to the topics of another to the groups of their queues, so that it monitors
// them too. It modifies queues. ofOwner are the statistics of the other project.
func AddSharedSubscriptions(project tenancy.ProjectID, queues, ofOwner []QueueStats) []QueueStats {
	for _, topic := range ofOwner {
		for _, g := range topic.Groups {
			if g.Subscriber.Project == project {
				queues = addSharedSubscription(queues, topic, g)
			}
		}
	}
	return queues
}

func addSharedSubscription(queues []QueueStats, topic QueueStats, g GroupStats) []QueueStats {
	_, queueName := g.Subscriber.Shared()
	topicName := strings.TrimPrefix(topic.Name, TopicPrefix)
	topic.Groups = nil
	g.Name, g.SharedTopic = topic.Account+":"+topicName, &topic
	i := slices.IndexFunc(queues, func(q QueueStats) bool { return q.Name == queueName && !q.Missing })
	if i < 0 {
		mayExist := slices.ContainsFunc(queues, func(q QueueStats) bool { return q.Unknown })
		if mayExist || !g.Requested || g.Available+g.Outcomes.Discarded == 0 {
			return queues
		}
		ref := QueueRef{Project: g.Subscriber.Project, Queue: QueueID(strings.TrimPrefix(string(g.ID), "g-"))}
		return append(queues, QueueStats{Ref: ref, Name: queueName, Groups: []GroupStats{g}, Complete: true, Missing: true})
	}
	q := &queues[i]
	listed := slices.IndexFunc(q.SharedTopics, func(t SharedTopicRef) bool { return t.Account == topic.Account && t.Name == topicName })
	if listed < 0 && !g.Requested { // a stranger's subscription must not raise the project's alarms
		return queues
	}
	waitsForQueue := listed >= 0 && q.SharedTopics[listed].Denied && !g.Redirects
	g.Suspended = g.Suspended || waitsForQueue
	q.Groups = append(slices.Clip(q.Groups), g)
	return queues
}

// Source returns the queue or topic that stores the messages of a group that q lists.
func (g GroupStats) Source(q QueueStats) QueueStats {
	if g.SharedTopic != nil {
		return *g.SharedTopic
	}
	return q
}
