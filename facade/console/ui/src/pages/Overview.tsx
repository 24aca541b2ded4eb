import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { lazy, Suspense, useMemo, useState } from 'react';
import { useNavigate } from 'react-router';
import { largest } from '../api/health';
import { auditPage, listAlarms, listQueues, showLatest } from '../api/queries';
import type { AuditRecord } from '../api/types';
import { fullQueues, useIssues } from '../app/issues';
import { PageHeader } from '../app/page';
import { useProjectQuery } from '../app/projectquery';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { known, useT } from '../i18n';
import { who } from '../lib/actor';
import { changesOf, isCreation, labelKey, nameIn, queuesOf, type Names } from '../lib/audit';
import { useHealth } from '../live/health';
import { useLive } from '../live/live';
import { Button, Container, Header, SpaceBetween, StatusIndicator } from '../plain';
import { useQueueName } from '../parts/queuename';
import { AllClear, Empty, Failure, Skeleton, useOnly } from '../parts/states';
import { Ago, Line, To, Visible } from '../parts/text';
import { Tiles } from '../parts/tiles';
import { Attention, Issues } from './Attention';
import { OtherProjects } from './OtherProjects';
import { concerns, missingQueues } from './overview';
import { rows } from './queues';

const Top = lazy(() => import('./Top'));
const Guide = lazy(() => import('./Guide'));

export default function Overview() {
  const t = useT();
  const f = useFormat();
  const go = useNavigate();
  const live = useLive();
  const { can, canInProject, operator, project } = useWho();
  const observer = canInProject('observe');
  const only = useOnly();
  const queues = useQuery(listQueues(project.id));
  const latest = useProjectQuery({ ...showLatest(project.id), refetchInterval: live.every(10_000) });
  const alarms = useProjectQuery(listAlarms(project.id));
  const { others, answers } = useIssues(10_000);
  const health = useHealth();
  // Whoever begins with the guide keeps it until it is closed.
  const [guided, setGuided] = useState<boolean | null>(null);

  // A muted alarm is one of the issues, so its groups are not listed for it.
  const unmuted = useMemo(() => alarms.data?.alarms.filter((a) => a.status !== 'muted'), [alarms.data]);
  const all = useMemo(() => rows(queues.data?.queues ?? [], health.of, latest.data, unmuted), [queues.data, health.of, latest.data, unmuted]);
  const list = useMemo(() => concerns([...all, ...rows(missingQueues(health.answer.data), health.of, undefined, unmuted)]), [all, health.answer.data, health.of, unmuted]);
  const issues = [...fullQueues(t, health.answer.data), ...others];
  const count = list.length + issues.length;
  const unavailable = [health.answer, latest, alarms].some((q) => q.isError || (q.isPending && q.errorUpdateCount > 0));
  const unknown = all.filter((r) => r.health === 'unknown').length;

  const sum = (pick: (r: (typeof all)[number]) => number | null | undefined) => {
    const known = all.map(pick).filter((n): n is number => n !== null && n !== undefined);
    return known.length > 0 ? known.reduce((a, b) => a + b, 0) : all.length === 0 ? 0 : null;
  };
  const oldest = all.flatMap((r) => r.groups).reduce<number | null>((m, g) => (g.oldest === null || g.dead_letter_queue ? m : Math.max(m ?? 0, g.oldest)), null);
  const empty = queues.data?.queues.length === 0;
  const guide = guided ?? (empty && can('manage') && can('produce') && can('consume'));
  const header = (
    <PageHeader
      title={t('nav.overview')}
      actions={<Button variant="primary" {...only('manage')} onClick={() => void go('/queues/create')}>{t('queues.create')}</Button>}
    />
  );
  if (!queues.data) {
    return (
      <SpaceBetween size="l">
        {header}
        {operator && <OtherProjects />}
        {queues.error ? <Failure error={queues.error} retry={() => void queues.refetch()} /> : <Skeleton lines={6} />}
      </SpaceBetween>
    );
  }
  return (
    <SpaceBetween size="l">
      {header}
      {operator && <OtherProjects />}
      {guide && (
        <Suspense fallback={<Skeleton />}>
          <Guide onBegin={() => setGuided(true)} onClose={() => setGuided(false)} />
        </Suspense>
      )}
      <Tiles
        items={[
          { label: t('queues.backlog'), value: f.short(sum((r) => (r.backlog === null ? null : (largest(r.groups.filter((g) => !g.dead_letter_queue), 'available_messages') ?? 0)))) },
          { label: t('queues.inflight'), value: f.short(sum((r) => r.inFlight)) },
          { label: t('queues.delayed'), value: f.short(sum((r) => r.delayed)) },
          { label: t('queues.dead'), value: f.short(all.some((r) => r.dead === null) ? null : sum((r) => r.dead)) },
          { label: t('overview.oldest'), value: f.duration(oldest) },
          { label: t('overview.rate'), value: `${f.short(sum((r) => r.sent))} / ${f.short(sum((r) => r.settled))}` },
        ]}
      />
      <Container header={<Header variant="h2" counter={count > 0 ? `(${count})` : ''}>{t('overview.attention')}</Header>}>
        <SpaceBetween size="s">
          {unavailable && <StatusIndicator type="warning">{t('overview.unavailable')}</StatusIndicator>}
          {!unavailable && health.answer.isPending && <Skeleton lines={2} />}
          {list.length > 0 && <Attention concerns={list} />}
          {!unavailable && health.answer.data && (unknown > 0
            ? <StatusIndicator type="unknown">{t('overview.unknown', { n: unknown })}</StatusIndicator>
            : count === 0 && <AllClear answers={[queues, health.answer, ...(observer ? [latest] : []), ...answers]} complete={health.answer.data.complete} title={t(operator ? 'service.calmhere' : 'overview.calm')} />)}
          {issues.length > 0 && <Issues issues={issues} />}
        </SpaceBetween>
      </Container>
      <div className="wide-left">
        {!empty && observer && (
          <Suspense fallback={<Skeleton lines={6} />}>
            <Top rows={all} />
          </Suspense>
        )}
        {canInProject('manage') && <Recent queues={all.length} />}
      </div>
    </SpaceBetween>
  );
}

function Activity({ record, names }: { record: AuditRecord; names: Names }) {
  const t = useT();
  const key = labelKey(record);
  const queues = queuesOf(record, names);
  const objects = queues.length > 0 ? queues : Object.values(record.object?.names ?? {});
  const changes = isCreation(record) ? [] : changesOf(record, nameIn(record, names));
  return (
    <div>
      {known(key) ? t(key) : <span className="cell">{record.action}</span>} <strong><Visible text={objects.slice(0, 3).join(', ')} />{objects.length > 3 && '…'}</strong>
      {changes.length > 0 && <div className="muted"><Line text={changes.join(' · ')} /></div>}
    </div>
  );
}

/** Recent reloads when the number of queues changes. */
function Recent({ queues }: { queues: number }) {
  const names = useQueueName();
  const t = useT();
  const { project } = useWho();
  const found = useQuery({ queryKey: ['audit', project.id, 'recent', queues], placeholderData: keepPreviousData, refetchInterval: useLive().every(15_000), queryFn: () => auditPage(project.id, false, { kind: 'change' }), select: (p) => p.records.filter((r) => r.kind === 'change' && !r.dry_run && !r.object?.unchanged && (r.status ?? 0) < 400 && !/^sign(In|Out)/i.test(r.action ?? '')).slice(0, 8) });
  return (
    <Container header={<Header variant="h2" actions={<To path="/audit">{t('nav.audit')}</To>}>{t('overview.recent')}</Header>}>
      {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
      {found.isPending && <Skeleton />}
      {found.data?.length === 0 && <Empty title={t('audit.none')} />}
      {found.data && found.data.length > 0 && (
        <ul className="attention" aria-label={t('overview.recent')}>
          {found.data.map((r) => (
            <li key={r.sequence}>
              <div className="grow"><Activity record={r} names={names} /><small className="muted">{who(t, r.actor)}</small></div>
              <small className="muted"><Ago at={r.time} /></small>
            </li>
          ))}
        </ul>
      )}
    </Container>
  );
}
