package rest

import (
	"net/http"
	"slices"

	"dms/facade/definitions"
	"dms/facade/middleware"
	"dms/facade/rest/lines"
	"dms/mapping/domain"
	"dms/tenancy"
)

// Body limits. A send has at most 512 KiB of compact JSON. The rest is for the envelope, and for whitespace, which is preserved.
const (
	ackBody  = 256 << 10
	sendBody = domain.MaxMessageSize + 256<<10
	// importBody holds the largest message that a queue stores: an SQS message of 1 MiB in which every character is escaped.
	importBody = domain.MaxBulkBytes + 128<<10
)

const (
	get   = http.MethodGet
	post  = http.MethodPost
	put   = http.MethodPut
	patch = http.MethodPatch
	del   = http.MethodDelete
)

// Versions returns the path prefixes of the original API. All serve the same operations. Newer operations are below /v2 only.
func Versions() []string { return []string{"/v1", "/v1.0", "/v2"} }

// Routes returns the routes that act on one project.
func (a *Adapter) Routes() []middleware.Route {
	var versioned []middleware.Route
	for _, rt := range a.versionedRoutes() {
		pattern := rt.Pattern
		for _, version := range Versions() {
			rt.Pattern = version + pattern
			versioned = append(versioned, rt)
		}
	}
	return slices.Concat(versioned, a.bulkRoutes(), a.monitoringRoutes(), a.definitionsRoutes(), a.managementRoutes(), a.topicRoutes(), a.eventRoutes())
}

// versionedRoutes are served below every prefix of Versions.
func (a *Adapter) versionedRoutes() []middleware.Route {
	const (
		queue = "/{project}/queues/{queue}"
		group = queue + "/groups/{group}"
		tags  = "/{project}/queue/{queue}/tags"
		keys  = "/{project}/access-keys"
		key   = keys + "/{access_key}"
	)
	return []middleware.Route{
		{Method: post, Pattern: "/{project}/queues", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.queues.createQueue)},
		{Method: get, Pattern: "/{project}/queues", Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: a.queues.listQueues},
		{Method: get, Pattern: queue, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queues.showQueue},
		{Method: del, Pattern: queue, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.queues.deleteQueue},

		{Method: post, Pattern: queue + "/groups", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.queues.createGroups)},
		{Method: get, Pattern: queue + "/groups", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queues.listGroups},
		// One client does not expand its URL template, and sends this placeholder.
		{Method: get, Pattern: queue + "/resourcePathGroups", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queues.listGroups},
		{Method: del, Pattern: group, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.queues.deleteGroup},

		{Method: post, Pattern: queue + "/messages", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, MaxBody: sendBody, Stores: true, Handler: a.messages.sendMessages},
		{Method: get, Pattern: group + "/messages", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Live, a.messages.consume)},
		{Method: post, Pattern: group + "/ack", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Live, a.messages.acknowledge)},
		{Method: get, Pattern: group + "/deadletters", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Dead, a.messages.consume)},
		{Method: post, Pattern: group + "/deadletters/ack", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Dead, a.messages.acknowledge)},

		{Method: get, Pattern: "/{project}/quotas/dms", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.projects.showQuotas},
		{Method: get, Pattern: "/{project}/quotas", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.projects.showQuotas},

		{Method: post, Pattern: tags + "/action", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.changeTags)},
		{Method: get, Pattern: tags, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queues.queueTags},
		{Method: post, Pattern: tags, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.addTag)},
		{Method: del, Pattern: tags + "/{key}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.queues.deleteTag},
		{Method: del, Pattern: tags + "/", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.queues.deleteTag},
		{Method: get, Pattern: "/{project}/queue/tags", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queues.projectTags},
		{Method: get, Pattern: "/{project}/audit", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.listAudit},
		{Method: get, Pattern: "/{project}/audit/verify", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.verifyAudit},
		{Method: post, Pattern: "/{project}/queue/resource_instances/action", Needs: tenancy.Observe, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.findQueues)},

		{Method: get, Pattern: keys, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.listAccessKeys},
		{Method: post, Pattern: keys, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.projects.createAccessKey},
		{Method: get, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.showAccessKey},
		{Method: patch, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.projects.changeAccessKey},
		{Method: del, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.deleteAccessKey},
		{Method: post, Pattern: key + "/rotate", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.projects.rotateAccessKey},
	}
}

// bulkRoutes send and consume with higher limits. The acknowledgement routes already accept a whole bulk batch.
func (a *Adapter) bulkRoutes() []middleware.Route {
	const (
		queue = "/v2/{project}/queues/{queue}"
		group = queue + "/groups/{group}"
	)
	return []middleware.Route{
		{Method: post, Pattern: queue + "/bulk/messages", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: domain.MaxBulkBytes, Stores: true, Handler: a.messages.sendBulk},
		{Method: post, Pattern: queue + "/bulk/import", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: importBody, Stores: true, Handler: a.messages.importMessages},
		{
			Method: post, Pattern: queue + "/bulk/lines", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: lines.MaxBytes, Stores: true,
			Timeout: linesTimeout, WorkMemory: lines.Memory, Protocol: shipperProtocol{}, Handler: a.messages.sendLines,
		},
		{Method: get, Pattern: group + "/bulk/messages", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, Bulk: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Live, a.messages.consume)},
		{Method: get, Pattern: group + "/bulk/deadletters", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, Bulk: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Dead, a.messages.consume)},
	}
}

func (a *Adapter) monitoringRoutes() []middleware.Route {
	const alarms = "/v2/{project}/alarms"
	return []middleware.Route{
		{Method: get, Pattern: "/v2/{project}/metrics", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.monitoring.showMetrics},
		{Method: get, Pattern: alarms, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.monitoring.listAlarms},
		{Method: post, Pattern: alarms, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.monitoring.createAlarm)},
		{Method: get, Pattern: alarms + "/{alarm}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.monitoring.showAlarm},
		{Method: put, Pattern: alarms + "/{alarm}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.monitoring.replaceAlarm)},
		{Method: del, Pattern: alarms + "/{alarm}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.monitoring.deleteAlarm},
		{Method: post, Pattern: alarms + "/{alarm}/mute", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.monitoring.muteAlarm)},
		{Method: post, Pattern: alarms + "/{alarm}/test", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.monitoring.testAlarm},
		{Method: get, Pattern: alarms + "/{alarm}/history", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.monitoring.alarmHistory},
	}
}

func (a *Adapter) definitionsRoutes() []middleware.Route {
	const pattern = "/v2/{project}/definitions"
	return []middleware.Route{
		{Method: get, Pattern: pattern, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.definitions.exportDefinitions},
		{Method: post, Pattern: pattern, Needs: tenancy.Manage, MaxBody: definitions.MaxFileSize, Stores: true, Handler: a.definitions.applyDefinitions},
	}
}

// managementRoutes update queues and groups, and inspect and move their messages.
func (a *Adapter) managementRoutes() []middleware.Route {
	const (
		project = "/v2/{project}"
		queue   = project + "/queues/{queue}"
		group   = queue + "/groups/{group}"
	)
	return []middleware.Route{
		{Method: patch, Pattern: queue, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.updateQueue)},
		{Method: patch, Pattern: group, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.updateGroup)},
		{Method: post, Pattern: project + "/queues/delete", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.deleteQueues)},

		{Method: get, Pattern: queue + "/messages", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.messages.peekMessages},
		{Method: get, Pattern: queue + "/messages/{sequence}", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.messages.showMessage},
		{Method: get, Pattern: queue + "/messages/by-id/{message_id}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.messages.locateMessage},
		{Method: del, Pattern: queue + "/delayed/{message_id}", Needs: tenancy.Produce, Class: middleware.Acks, MaxBody: middleware.NoBody, Handler: a.messages.cancelMessage},
		{Method: post, Pattern: queue + "/filter-test", Needs: tenancy.Observe, MaxBody: sendBody, Handler: withBody(a.messages.testFilter)},
		{Method: post, Pattern: queue + "/policy-test", Needs: tenancy.Observe, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.testPolicy)},
		{Method: post, Pattern: queue + "/purge", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.messages.purgeQueue},
		{Method: post, Pattern: queue + "/redrive", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: a.messages.redriveDeadLetters},
		{Method: get, Pattern: group + "/consumers", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.messages.listConsumers},
		{Method: post, Pattern: group + "/position", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.queues.seekGroup)},
		{Method: post, Pattern: group + "/extend", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Live, a.messages.extend)},
		{Method: post, Pattern: group + "/deadletters/extend", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Dead, a.messages.extend)},

		{Method: get, Pattern: project + "/state", Needs: tenancy.Observe, QueueScoped: true, WhileFrozen: true, MaxBody: middleware.NoBody, Handler: a.projects.showState},
		{Method: get, Pattern: project + "/health", Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: a.monitoring.showHealth},
		{Method: get, Pattern: queue + "/dead-letter-causes", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.messages.listCauses},
		{Method: get, Pattern: group + "/blocked-keys", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.messages.listBlockedKeys},
		{Method: post, Pattern: group + "/messages/{sequence}/skip", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.messages.skipMessage},
		{Method: post, Pattern: group + "/messages/{sequence}/dead-letter", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.messages.deadLetterMessage},

		{Method: post, Pattern: project + "/sqs-queues", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.queues.createSQSQueue)},
		{Method: patch, Pattern: queue + "/sqs-attributes", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.queues.updateSQSAttributes},
		{Method: post, Pattern: queue + "/redrive-to-source", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.queues.redriveToSource)},

		{Method: get, Pattern: project + "/jobs", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.messages.listJobs},
		{Method: get, Pattern: project + "/jobs/{job}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.messages.showJob},
		{Method: post, Pattern: project + "/jobs/{job}/cancel", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.messages.cancelJob},
	}
}

func (a *Adapter) topicRoutes() []middleware.Route {
	const (
		topics        = "/v2/{project}/topics"
		topic         = topics + "/{queue}"
		subscriptions = topic + "/subscriptions"
		shared        = "/v2/{project}/queues/{queue}/shared-topics"
	)
	q := a.queues
	return []middleware.Route{
		{Method: get, Pattern: topics, Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: q.listTopics},
		{Method: post, Pattern: topics, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(q.createTopic)},
		{Method: get, Pattern: topic, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: q.onTopic(q.showTopic)},
		{Method: patch, Pattern: topic, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: q.updateTopic},
		{Method: del, Pattern: topic, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: q.onTopic(q.deleteQueue)},
		{Method: get, Pattern: subscriptions, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: q.onTopic(q.listSubscriptions)},
		{Method: post, Pattern: subscriptions, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(q.subscribe)},
		{Method: patch, Pattern: subscriptions + "/{group}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(q.updateSubscription)},
		{Method: del, Pattern: subscriptions + "/{group}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: q.unsubscribe},
		{Method: get, Pattern: shared, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: q.listSharedTopics},
		{Method: put, Pattern: shared + "/{topic_arn}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(q.subscribeQueue)},
		{Method: del, Pattern: shared + "/{topic_arn}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: q.unsubscribeQueue},
	}
}

func (a *Adapter) eventRoutes() []middleware.Route {
	return []middleware.Route{{
		Method: get, Pattern: "/v2/{project}/events", Needs: tenancy.Observe, QueueScoped: true, Class: middleware.Streams, MaxBody: middleware.NoBody,
		Handler: a.monitoring.streamEvents,
	}}
}

// AdminRoutes returns the routes that act on the whole service.
func (a *Adapter) AdminRoutes() []middleware.Route {
	return []middleware.Route{
		{Method: get, Pattern: "/admin/v1/projects", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.listProjects},
		{Method: post, Pattern: "/admin/v1/projects", Needs: tenancy.Operate, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.projects.createProject)},
		{Method: get, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.projects.showProject)},
		{Method: patch, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.ManageBody, Handler: onProject(a.projects.changeProject)},
		{Method: del, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.projects.deleteProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/freeze", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Timeout: freezeTimeout, Handler: onProject(a.projects.freezeProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/unfreeze", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.projects.unfreezeProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/activate", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.projects.activateProject)},
		{Method: get, Pattern: "/admin/v1/cluster", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.showCluster},
		{Method: del, Pattern: "/admin/v1/cluster/members/{member}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.removeMember},
		{Method: post, Pattern: "/admin/v1/cluster/members/{member}/retire", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.retireMember},
		{Method: get, Pattern: "/admin/v1/audit", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.listAudit},
		{Method: get, Pattern: "/admin/v1/audit/verify", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.projects.verifyAudit},
	}
}

// forKind binds a handler to live messages or to dead letters.
func forKind(kind domain.Kind, handle func(*middleware.Call, domain.Kind) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error { return handle(c, kind) }
}
