package rest

import (
	"net/http"
	"strings"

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

// versions returns the path prefixes of the original API. All serve the same operations. Newer operations are below /v2 only.
func versions() []string { return []string{"/v1", "/v1.0", "/v2"} }

// Routes returns the routes that act on one project.
func (a *Adapter) Routes() []middleware.Route {
	var versioned []middleware.Route
	for _, rt := range a.versionedRoutes() {
		pattern := rt.Pattern
		for _, version := range versions() {
			rt.Pattern = version + pattern
			versioned = append(versioned, rt)
		}
	}
	all := append(versioned, a.v2Routes()...)
	for i, rt := range all {
		if strings.Contains(rt.Pattern, "{queue}") {
			all[i].Handler = a.svc.WithNames(strings.Contains(rt.Pattern, "/topics/"), rt.Handler)
		}
	}
	return all
}

// versionedRoutes are served below every prefix of versions.
func (a *Adapter) versionedRoutes() []middleware.Route {
	const (
		queue = "/{project}/queues/{queue}"
		group = queue + "/groups/{group}"
		tags  = "/{project}/queue/{queue}/tags"
		keys  = "/{project}/access-keys"
		key   = keys + "/{access_key}"
	)
	return []middleware.Route{
		{Method: post, Pattern: "/{project}/queues", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.createQueue)},
		{Method: get, Pattern: "/{project}/queues", Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: a.listQueues},
		{Method: get, Pattern: queue, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showQueue},
		{Method: del, Pattern: queue, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteQueue},

		{Method: post, Pattern: queue + "/groups", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.createGroups)},
		{Method: get, Pattern: queue + "/groups", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listGroups},
		// One client does not expand its URL template, and sends this placeholder.
		{Method: get, Pattern: queue + "/resourcePathGroups", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listGroups},
		{Method: del, Pattern: group, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteGroup},

		{Method: post, Pattern: queue + "/messages", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, MaxBody: sendBody, Stores: true, Shareable: true, Handler: a.sendMessages},
		{Method: get, Pattern: group + "/messages", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, MaxBody: middleware.NoBody, Shareable: true, Handler: forKind(domain.Live, a.consume)},
		{Method: post, Pattern: group + "/ack", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Shareable: true, Handler: forKind(domain.Live, a.acknowledge)},
		{Method: get, Pattern: group + "/deadletters", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Dead, a.consume)},
		{Method: post, Pattern: group + "/deadletters/ack", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Dead, a.acknowledge)},

		{Method: get, Pattern: "/{project}/quotas/dms", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showQuotas},
		{Method: get, Pattern: "/{project}/quotas", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showQuotas},

		{Method: post, Pattern: tags + "/action", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.changeTags)},
		{Method: get, Pattern: tags, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.queueTags},
		{Method: post, Pattern: tags, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.addTag)},
		{Method: del, Pattern: tags + "/{key}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteTag},
		{Method: del, Pattern: tags + "/", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteTag},
		{Method: get, Pattern: "/{project}/queue/tags", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.projectTags},
		{Method: get, Pattern: "/{project}/audit", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.listAudit},
		{Method: get, Pattern: "/{project}/audit/verify", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.verifyAudit},
		{Method: post, Pattern: "/{project}/queue/resource_instances/action", Needs: tenancy.Observe, MaxBody: middleware.ManageBody, Handler: withBody(a.findQueues)},

		{Method: get, Pattern: keys, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.listAccessKeys},
		{Method: post, Pattern: keys, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.createAccessKey},
		{Method: get, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.showAccessKey},
		{Method: patch, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.changeAccessKey},
		{Method: del, Pattern: key, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteAccessKey},
		{Method: post, Pattern: key + "/rotate", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.rotateAccessKey},
	}
}

// v2Routes are served below /v2 only.
func (a *Adapter) v2Routes() []middleware.Route {
	const (
		project       = "/v2/{project}"
		queue         = project + "/queues/{queue}"
		group         = queue + "/groups/{group}"
		shared        = queue + "/shared-topics"
		alarms        = project + "/alarms"
		topics        = project + "/topics"
		topic         = topics + "/{queue}"
		subscriptions = topic + "/subscriptions"
	)
	return []middleware.Route{
		// These send and consume with higher limits. The acknowledgement routes already accept a whole bulk batch.
		{Method: post, Pattern: queue + "/bulk/messages", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: domain.MaxBulkBytes, Stores: true, Shareable: true, Handler: a.sendBulk},
		{Method: post, Pattern: queue + "/bulk/import", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: importBody, Stores: true, Handler: a.importMessages},
		{
			Method: post, Pattern: queue + "/bulk/lines", Needs: tenancy.Produce, Class: middleware.Sends, Messages: true, Bulk: true, MaxBody: lines.MaxBytes, Stores: true,
			Timeout: linesTimeout, WorkMemory: lines.Memory, Protocol: shipperProtocol{}, Shareable: true, Handler: a.sendLines,
		},
		{Method: get, Pattern: group + "/bulk/messages", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, Bulk: true, MaxBody: middleware.NoBody, Shareable: true, Handler: forKind(domain.Live, a.consume)},
		{Method: get, Pattern: group + "/bulk/deadletters", Needs: tenancy.Consume, Class: middleware.Polls, Messages: true, Bulk: true, MaxBody: middleware.NoBody, Handler: forKind(domain.Dead, a.consume)},

		{Method: get, Pattern: "/v2/{project}/metrics", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showMetrics},
		{Method: get, Pattern: alarms, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listAlarms},
		{Method: post, Pattern: alarms, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.createAlarm)},
		{Method: get, Pattern: alarms + "/{alarm}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showAlarm},
		{Method: put, Pattern: alarms + "/{alarm}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.replaceAlarm)},
		{Method: del, Pattern: alarms + "/{alarm}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.deleteAlarm},
		{Method: post, Pattern: alarms + "/{alarm}/mute", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.muteAlarm)},
		{Method: post, Pattern: alarms + "/{alarm}/test", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.testAlarm},
		{Method: get, Pattern: alarms + "/{alarm}/history", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.alarmHistory},

		{Method: get, Pattern: project + "/definitions", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.exportDefinitions},
		{Method: post, Pattern: project + "/definitions", Needs: tenancy.Manage, MaxBody: definitions.MaxFileSize, Stores: true, Handler: a.applyDefinitions},
		{Method: post, Pattern: project + "/definitions/check", Needs: tenancy.Observe, MaxBody: definitions.MaxFileSize, Handler: a.checkDefinitions},

		{Method: patch, Pattern: queue, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.updateQueue)},
		{Method: patch, Pattern: group, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.updateGroup)},
		{Method: post, Pattern: project + "/queues/delete", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.deleteQueues)},

		{Method: get, Pattern: queue + "/messages", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.peekMessages},
		{Method: get, Pattern: queue + "/messages/{sequence}", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.showMessage},
		{Method: get, Pattern: queue + "/messages/by-id/{message_id}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.locateMessage},
		{Method: del, Pattern: queue + "/delayed/{message_id}", Needs: tenancy.Produce, Class: middleware.Acks, MaxBody: middleware.NoBody, Shareable: true, Handler: a.cancelMessage},
		{Method: post, Pattern: queue + "/filter-test", Needs: tenancy.Observe, MaxBody: sendBody, Handler: withBody(a.testFilter)},
		{Method: post, Pattern: queue + "/share", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.shareQueue)},
		{Method: post, Pattern: queue + "/unshare", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.unshareQueue)},
		{Method: post, Pattern: queue + "/policy-test", Needs: tenancy.Observe, MaxBody: middleware.ManageBody, Handler: withBody(a.testPolicy)},
		{Method: post, Pattern: queue + "/purge", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.purgeQueue},
		{Method: post, Pattern: queue + "/redrive", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: a.redriveDeadLetters},
		{Method: get, Pattern: group + "/consumers", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listConsumers},
		{Method: post, Pattern: group + "/position", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.seekGroup)},
		{Method: post, Pattern: group + "/extend", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Shareable: true, Handler: forKind(domain.Live, a.extend)},
		{Method: post, Pattern: group + "/deadletters/extend", Needs: tenancy.Consume, Class: middleware.Acks, Messages: true, MaxBody: ackBody, Handler: forKind(domain.Dead, a.extend)},

		{Method: get, Pattern: project + "/state", Needs: tenancy.Observe, QueueScoped: true, WhileFrozen: true, MaxBody: middleware.NoBody, Handler: a.showState},
		{Method: get, Pattern: project + "/health", Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: a.showHealth},
		{Method: get, Pattern: queue + "/dead-letter-causes", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.listCauses},
		{Method: get, Pattern: group + "/blocked-keys", Needs: tenancy.Inspect, MaxBody: middleware.NoBody, Handler: a.listBlockedKeys},
		{Method: post, Pattern: group + "/messages/{sequence}/skip", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.skipMessage},
		{Method: post, Pattern: group + "/messages/{sequence}/dead-letter", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.deadLetterMessage},

		{Method: post, Pattern: project + "/sqs-queues", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.createSQSQueue)},
		{Method: patch, Pattern: queue + "/sqs-attributes", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.updateSQSAttributes},
		{Method: post, Pattern: queue + "/redrive-to-source", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.redriveToSource)},

		{Method: get, Pattern: project + "/jobs", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listJobs},
		{Method: get, Pattern: project + "/jobs/{job}", Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.showJob},
		{Method: post, Pattern: project + "/jobs/{job}/cancel", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.cancelJob},

		{Method: get, Pattern: topics, Needs: tenancy.Observe, QueueScoped: true, MaxBody: middleware.NoBody, Handler: a.listTopics},
		{Method: post, Pattern: topics, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.createTopic)},
		{Method: get, Pattern: topic, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.onTopic(a.showTopic)},
		{Method: patch, Pattern: topic, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: a.updateTopic},
		{Method: del, Pattern: topic, Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.onTopic(a.deleteQueue)},
		{Method: get, Pattern: subscriptions, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.onTopic(a.listSubscriptions)},
		{Method: post, Pattern: subscriptions, Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.subscribe)},
		{Method: patch, Pattern: subscriptions + "/{group}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Handler: withBody(a.updateSubscription)},
		{Method: del, Pattern: subscriptions + "/{group}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.unsubscribe},
		{Method: get, Pattern: shared, Needs: tenancy.Observe, MaxBody: middleware.NoBody, Handler: a.listSharedTopics},
		{Method: put, Pattern: shared + "/{topic_arn}", Needs: tenancy.Manage, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.subscribeQueue)},
		{Method: del, Pattern: shared + "/{topic_arn}", Needs: tenancy.Manage, MaxBody: middleware.NoBody, Handler: a.unsubscribeQueue},

		{
			Method: get, Pattern: "/v2/{project}/events", Needs: tenancy.Observe, QueueScoped: true, Class: middleware.Streams, MaxBody: middleware.NoBody,
			Handler: a.streamEvents,
		},
	}
}

// AdminRoutes returns the routes that act on the whole service.
func (a *Adapter) AdminRoutes() []middleware.Route {
	return []middleware.Route{
		{Method: get, Pattern: "/admin/v1/projects", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.listProjects},
		{Method: post, Pattern: "/admin/v1/projects", Needs: tenancy.Operate, MaxBody: middleware.ManageBody, Stores: true, Handler: withBody(a.createProject)},
		{Method: get, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.showProject)},
		{Method: patch, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.ManageBody, Handler: onProject(a.changeProject)},
		{Method: del, Pattern: "/admin/v1/projects/{project}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.deleteProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/freeze", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Timeout: freezeTimeout, Handler: onProject(a.freezeProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/unfreeze", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.unfreezeProject)},
		{Method: post, Pattern: "/admin/v1/projects/{project}/activate", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: onProject(a.activateProject)},
		{Method: get, Pattern: "/admin/v1/health", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.showServiceHealth},
		{Method: get, Pattern: "/admin/v1/cluster", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.showCluster},
		{Method: del, Pattern: "/admin/v1/cluster/members/{member}", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.removeMember},
		{Method: post, Pattern: "/admin/v1/cluster/members/{member}/retire", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.retireMember},
		{Method: get, Pattern: "/admin/v1/audit", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.listAudit},
		{Method: get, Pattern: "/admin/v1/audit/verify", Needs: tenancy.Operate, MaxBody: middleware.NoBody, Handler: a.verifyAudit},
	}
}

func forKind(kind domain.Kind, handle func(*middleware.Call, domain.Kind) error) func(*middleware.Call) error {
	return func(c *middleware.Call) error { return handle(c, kind) }
}
