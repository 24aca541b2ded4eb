import { queryOptions } from '@tanstack/react-query';
import { groupLabel } from '../lib/subscription';
import { latest, over, type Range } from './figures';
import { overlay } from '../live/patch';
import { json } from './http';
import type { AccessKey, Alarm, AlarmHistory, AuditList, AuditReport, Cluster, ConsumerList, GroupList, HealthReport, Job, Project, ProjectState, Queue, QueueList, QuotaList, ServiceHealth, SharedTopic, Tag } from './types';

// The first member of a key says what has to change for the answer to change; the live
// events go by it.

const queueDetails = { include_deadletter: 'true', include_sqs: 'true' };

/** A health request that hangs must fail, or its previous result would pass for current. */
const healthTimeout = 20_000;

export const listQueues = (project: string) =>
  queryOptions({
    queryKey: ['queues', project],
    queryFn: ({ signal }) => json<QueueList>(project, { method: 'GET', path: '/queues', query: queueDetails }, { signal }),
    placeholderData: (before) => before,
  });

export const showQueue = (project: string, queue: string) =>
  queryOptions({
    queryKey: ['queue', project, queue],
    queryFn: ({ signal }) => json<Queue>(project, { method: 'GET', path: `/queues/${encodeURIComponent(queue)}`, query: queueDetails }, { signal }),
  });

/** fetchGroups names each subscription after its endpoint. Requests address groups by ID, so the stored name is not needed. */
async function fetchGroups(project: string, queue: string, query: Record<string, string>, signal: AbortSignal): Promise<GroupList> {
  const list = await json<GroupList>(project, { method: 'GET', path: `/queues/${encodeURIComponent(queue)}/groups`, query }, { signal });
  return { ...list, groups: list.groups.map((g) => ({ ...g, name: groupLabel(g) })) };
}

export const listGroups = (project: string, queue: string) =>
  queryOptions({
    queryKey: ['groups', project, queue],
    queryFn: ({ signal }) => fetchGroups(project, queue, { include_deadletter: 'true', include_outcomes: 'true' }, signal),
  });

/** subscriptionNames is fetched once for a set of subscriptions, because their endpoints cannot change. */
export const subscriptionNames = (project: string, queue: string, groups: string[]) =>
  queryOptions({
    queryKey: ['names', project, queue, groups.toSorted()],
    queryFn: ({ signal }) => fetchGroups(project, queue, { include_messages_num: 'false' }, signal),
    enabled: groups.length > 0,
    staleTime: Infinity,
  });

export const listConsumers = (project: string, queue: string, group: string) =>
  queryOptions({
    queryKey: ['consumers', project, queue, group],
    queryFn: ({ signal }) => json<ConsumerList>(project, { method: 'GET', path: `/queues/${encodeURIComponent(queue)}/groups/${encodeURIComponent(group)}/consumers` }, { signal }),
  });

export const showLatest = (project: string, queue?: string) =>
  queryOptions({
    queryKey: ['latest', project, queue ?? ''],
    queryFn: ({ signal }) => latest(project, queue, { signal }),
  });

const fetchHealth = (project: string, queue: string | undefined, signal: AbortSignal) =>
  json<HealthReport>(project, { method: 'GET', path: '/health', query: { queue_id: queue } }, { signal: AbortSignal.any([signal, AbortSignal.timeout(healthTimeout)]) });

export const showHealth = (project: string, queue?: string) =>
  queryOptions({
    queryKey: ['health', project, queue ?? ''],
    queryFn: async ({ signal, client }) => overlay(client, project, await fetchHealth(project, queue, signal), queue),
  });

/** countContents is for confirmation dialogs, so it is never served from the cache. */
export const countContents = (project: string, queue?: string) =>
  queryOptions({ queryKey: ['dry', project, 'contents', queue ?? ''], queryFn: ({ signal }) => fetchHealth(project, queue, signal) });

/** countGroupContents is countContents for the dead letters and redriven messages of a queue's groups. */
export const countGroupContents = (project: string, queue: string) => queryOptions({ ...listGroups(project, queue), queryKey: ['dry', project, 'groups', queue] });

export const showRange = (project: string, range: Range) =>
  queryOptions({ queryKey: ['range', project, range], queryFn: ({ signal }) => over(project, range, { signal }), placeholderData: (before) => before });

export const listAlarms = (project: string) =>
  queryOptions({
    queryKey: ['alarms', project],
    queryFn: ({ signal }) => json<{ total: number; alarms: Alarm[] }>(project, { method: 'GET', path: '/alarms' }, { signal }),
  });

export const alarmHistory = (project: string, alarm: string) =>
  queryOptions({
    queryKey: ['alarms', project, alarm, 'history'],
    queryFn: ({ signal }) => json<AlarmHistory>(project, { method: 'GET', path: `/alarms/${alarm}/history` }, { signal }),
  });

export const listJobs = (project: string, queue?: string) =>
  queryOptions({
    queryKey: ['jobs', project, queue ?? ''],
    queryFn: ({ signal }) => json<{ jobs: Job[] }>(project, { method: 'GET', path: '/jobs', query: { queue_id: queue } }, { signal }),
  });

export const listKeys = (project: string) =>
  queryOptions({
    queryKey: ['keys', project],
    queryFn: ({ signal }) => json<{ access_keys: AccessKey[]; total: number }>(project, { method: 'GET', path: '/access-keys' }, { signal }),
  });

/** showProjectState is the only request of a project that succeeds while the project is frozen. */
export const showProjectState = (project: string) =>
  queryOptions({ queryKey: ['state', project], queryFn: ({ signal }) => json<ProjectState>(project, { method: 'GET', path: '/state' }, { signal }) });

export const showQuota = (project: string) =>
  queryOptions({
    queryKey: ['quota', project],
    queryFn: ({ signal }) => json<QuotaList>(project, { method: 'GET', path: '/quotas/dms' }, { signal }),
  });

export const queueTags = (project: string, queue: string) =>
  queryOptions({
    queryKey: ['tags', project, queue],
    queryFn: ({ signal }) => json<{ tags: Tag[] }>(project, { method: 'GET', path: `/queue/${queue}/tags` }, { signal }),
  });

/** listSharedTopics polls, because no event of this project reports a change in another. */
export const listSharedTopics = (project: string, queue: string) =>
  queryOptions({
    queryKey: ['shared', project, queue],
    queryFn: ({ signal }) => json<{ topics: SharedTopic[] }>(project, { method: 'GET', path: `/queues/${queue}/shared-topics` }, { signal }),
    refetchInterval: 5000,
  });

export interface AuditFilter {
  from?: string;
  to?: string;
  action?: string;
  actor?: string;
  kind?: string;
  queue?: string;
}

export const auditRoot = (service: boolean) => (service ? '/admin/v1/audit' : '/audit');

export const auditPage = (project: string, service: boolean, filter: AuditFilter, cursor?: string) =>
  json<AuditList>(project, { method: 'GET', path: auditRoot(service), query: { ...filter, limit: 100, cursor } });

export const verifyAudit = (project: string, service: boolean) => json<AuditReport>(project, { method: 'GET', path: auditRoot(service) + '/verify' });

export const showCluster = () =>
  queryOptions({
    queryKey: ['cluster'],
    queryFn: ({ signal }) => json<Cluster>('', { method: 'GET', path: '/admin/v1/cluster' }, { signal }),
    retry: false,
  });

export const showServiceHealth = () =>
  queryOptions({
    queryKey: ['projects', 'health'],
    queryFn: ({ signal }) => json<ServiceHealth>('', { method: 'GET', path: '/admin/v1/health' }, { signal: AbortSignal.any([signal, AbortSignal.timeout(healthTimeout)]) }),
    retry: false,
  });

export const showProjectUsage = (id: string) =>
  queryOptions({
    queryKey: ['dry', id, 'usage'],
    queryFn: ({ signal }) => json<Project>('', { method: 'GET', path: `/admin/v1/projects/${id}`, query: { include_usage: 'true' } }, { signal }),
  });

export const showUsage = (project: string) =>
  queryOptions({
    queryKey: ['quota', project, 'all'],
    queryFn: ({ signal }) => json<QuotaList>(project, { method: 'GET', path: '/quotas', query: { include_storage: 'true', include_topics: 'true', include_limits: 'true', include_rates: 'true' } }, { signal }),
  });

export const listProjects = () =>
  queryOptions({
    queryKey: ['projects'],
    queryFn: async ({ signal }) => {
      const all: Project[] = [];
      for (let cursor: string | undefined, page = 0; page < 20; page++) {
        const found = await json<{ projects: Project[]; next?: string }>('', { method: 'GET', path: '/admin/v1/projects', query: { include_health: 'true', limit: 200, cursor } }, { signal });
        all.push(...found.projects);
        cursor = found.next;
        if (!cursor) break;
      }
      return all;
    },
  });
