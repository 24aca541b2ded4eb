// The cells of the audit table.
import { useQuery } from '@tanstack/react-query';
import { listAlarms, listProjects, showHealth } from '../api/queries';
import type { AuditRecord } from '../api/types';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { known, useT, type T } from '../i18n';
import { who } from '../lib/actor';
import { changesOf, distinct, isCreation, labelKey, nameIn, queuesOf, type Names } from '../lib/audit';
import { useGroupNames } from './groupname';
import { useQueueName } from './queuename';
import { Visible } from './text';

export const actorsOf = (t: T, r: AuditRecord) => (r.actor ? [who(t, r.actor)] : distinct((r.counts ?? []).map((c) => c.actor && who(t, c.actor))));

export const sourcesOf = (r: AuditRecord) => distinct([r.source, ...(r.counts ?? []).map((c) => c.source)]);

const mostListed = 3;

/** Some lists the first few values, and counts the rest. */
export function Some({ values }: { values: string[] }) {
  if (values.length === 0) return '–';
  return <span className="breakable"><Visible text={values.slice(0, mostListed).join(', ')} />{values.length > mostListed && <span className="muted"> +{values.length - mostListed}</span>}</span>;
}

/** useNames maps the IDs in a trail to the current names, or else to those in its records. */
export function useNames(service: boolean, records: AuditRecord[]): Names {
  const project = useProject();
  const queueName = useQueueName(!service);
  const groups = useQuery({ ...showHealth(project), enabled: !service }).data?.groups ?? [];
  const alarms = useQuery(listAlarms(project)).data?.alarms ?? [];
  const projects = useQuery({ ...listProjects(), enabled: service }).data ?? [];
  const current = [...groups, ...alarms, ...projects].map((x) => [x.id, x.name || x.id] as const);
  const names = new Map([...records.flatMap((r) => Object.entries(r.object?.names ?? {})), ...current]);
  return (id) => names.get(id) ?? queueName(id);
}

/** Action describes a change in words, and folds the counts of other records into one line. */
export function Action({ record: r }: { record: AuditRecord }) {
  const t = useT();
  const f = useFormat();
  if (r.kind === 'change') {
    const key = labelKey(r);
    // "Messages purged" would be false for a dry run, and perhaps for a failed call.
    if (r.dry_run) return <><span className="kind">{t('audit.dryrun')}</span> <span className="cell">{r.action}</span></>;
    return known(key) && (r.status ?? 0) < 400 ? <span title={r.action}>{t(key)}</span> : <span className="cell">{r.action}</span>;
  }
  const counts = r.counts ?? [];
  return (
    <details className="fold">
      <summary>{t(r.kind === 'refusal' ? 'audit.refused' : 'audit.calls', { n: counts.reduce((n, c) => n + c.calls, 0) })}</summary>
      {counts.map((c) => <div key={JSON.stringify(c)} className="cell">{f.count(c.calls)} × <Visible text={distinct([c.action, c.code, c.actor && who(t, c.actor)]).join(' · ')} /></div>)}
    </details>
  );
}

/** Resource names the objects of a record, with the details of the change below. */
export function Resource({ record, names }: { record: AuditRecord; names: Names }) {
  const t = useT();
  const o = record.object ?? {};
  const name = nameIn(record, names);
  const changes = changesOf(record, name);
  const groups = (o.groups ?? []).map((id) => ({ id, name: name(id) }));
  const groupName = useGroupNames(o.queue ?? '', o.queue ? groups : []);
  const queues = queuesOf(record, names);
  const objects = queues.length > 0 ? queues : distinct([o.alarm && name(o.alarm), o.access_key, o.member, o.token, o.project && name(o.project)]);
  const destinations = distinct([o.destination, ...(o.targets ?? []), ...(o.endpoints ?? [])]).map((id) => (id === 'sources' ? t('job.sources') : name(id)));
  const details = distinct([
    queues.length > 0 && o.alarm ? name(o.alarm) : '',
    destinations.length > 0 && !o.changes ? `→ ${destinations.join(', ')}` : '',
    o.sequence === undefined ? '' : t('viewer.title', { n: o.sequence }),
    o.messages === undefined ? '' : t('audit.messages', { n: o.messages }),
    o.source && o.source !== 'backlog' ? `source=${o.source}` : '',
    o.unchanged ? t('audit.unchanged') : '',
    ...(o.changes ? [] : (o.attributes ?? [])),
  ]);
  const listed = isCreation(record) ? 0 : mostListed;
  const more = Math.max(0, changes.length - listed) + (o.more_changes ?? 0);
  const line = (text: string, i: number) => <div key={i} className="cell muted breakable"><Visible text={text} /></div>;
  return (
    <>
      {(objects.length > 0 || changes.length === 0) && <Some values={objects} />}
      {groups.length > 0 && <> / <Some values={groups.map(groupName)} /></>}
      {details.length > 0 && <div className="cell muted clamped" title={details.join('\n')}><Visible text={details.join(' · ')} /></div>}
      {changes.slice(0, listed).map(line)}
      {more > 0 && <details className="fold"><summary>{t(listed > 0 ? 'audit.more' : 'audit.fields', { n: more })}</summary>{changes.slice(listed).map(line)}{o.more_changes ? '…' : ''}</details>}
    </>
  );
}
