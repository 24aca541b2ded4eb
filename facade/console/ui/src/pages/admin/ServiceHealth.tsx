import Button from '@cloudscape-design/components/button';
import Header from '@cloudscape-design/components/header';
import Input from '@cloudscape-design/components/input';
import Pagination from '@cloudscape-design/components/pagination';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { useSearchParams } from 'react-router';
import { useFailure } from '../../api/failure';
import { showServiceHealth } from '../../api/queries';
import type { Project, ServiceHealth as Report, ServiceProblem } from '../../api/types';
import { PageHeader } from '../../app/page';
import { useWho } from '../../app/session';
import { useFormat } from '../../app/words';
import { known, useT, type T } from '../../i18n';
import { displayName } from '../../lib/queuekind';
import type { Answer } from '../../live/health';
import { useLive } from '../../live/live';
import { AsCode } from '../../parts/code';
import { healthName, ServiceMark } from '../../parts/health';
import { AllClear, Empty, Failure, Needs, Skeleton } from '../../parts/states';
import { Table } from '../../parts/table';
import { Ago, Num, To, Visible } from '../../parts/text';
import { Tiles } from '../../parts/tiles';
import { Alert } from '../../plain';
import { EditProject } from './EditProject';
import { healthEvery } from './projectlist';
import { useTrafficColumns } from './traffic';

const pageSize = 25;

export default function ServiceHealth() {
  const t = useT();
  return (
    <Needs permission="operate" header={<PageHeader title={t('nav.health')} description={t('service.lead')} />}>
      <Sections />
    </Needs>
  );
}

function Sections() {
  const t = useT();
  const f = useFormat();
  const found = useQuery({ ...showServiceHealth(), refetchInterval: useLive().every(healthEvery) });
  const failure = useFailure(found);
  const report = found.data;
  return (
    <SpaceBetween size="l">
      <PageHeader title={t('nav.health')} description={t('service.lead')} actions={<AsCode request={{ method: 'GET', path: '/admin/v1/health' }} />} />
      {failure ? <Failure error={failure} retry={() => void found.refetch()} /> : !report && <Skeleton lines={6} />}
      {report && report.missing_nodes > 0 && <Alert type="warning">{t('service.missing', { n: report.missing_nodes })}</Alert>}
      {report && (
        <Tiles
          inline
          items={[
            { label: t('nav.projects'), value: f.count(report.projects) },
            { label: t('service.queues'), value: f.count(report.queues) },
            { label: t('service.sampled'), value: f.clock(Date.parse(report.sampled_at)) },
          ]}
        />
      )}
      {report && <Problems report={report} answer={found} />}
      {report && <Busiest projects={report.busiest} />}
    </SpaceBetween>
  );
}

/** causeOf explains a problem. The operator's report lacks the details that some of the tenant's texts need. */
function causeOf(t: T, { health, reason, attempts = 0, dead_letters: dead }: ServiceProblem): string {
  const lost = `service.lost.${health}`;
  const cause = [`service.reason.${reason}`, `reason.${reason}`].find(known);
  return [known(lost) && t(lost), cause ? t(cause, { attempts, dead }) : reason !== 'none' && reason].filter(Boolean).join(' · ');
}

const placeOf = (t: T, { queue, group }: ServiceProblem) => (queue ? [displayName({ name: queue }), group].filter(Boolean).join(' / ') : t('service.whole'));

function ProjectLink({ id, name }: { id: string; name: string }) {
  return <span className="breakable"><To path={`/admin/projects?find=${id}`}><Visible text={name || id} /></To></span>;
}

/** Place links to the queue only if the operator also has a role in its project. */
function Place({ problem }: { problem: ServiceProblem }) {
  const t = useT();
  const member = useWho().session.projects.some((p) => p.id === problem.project_id && p.roles.some((role) => role !== 'operator'));
  const text = <Visible text={placeOf(t, problem)} />;
  return <span className="breakable">{member && problem.queue_id ? <To path={`/queues/${problem.queue_id}?project=${problem.project_id}`}>{text}</To> : text}</span>;
}

function Problems({ report, answer }: { report: Report; answer: Answer }) {
  const t = useT();
  const f = useFormat();
  const [params] = useSearchParams();
  const [find, setFind] = useState(params.get('find') ?? '');
  const [wantedPage, setPage] = useState(1);
  const words = find.toLowerCase().split(/\s+/).filter(Boolean);
  const list = report.problems.filter((p) => {
    const text = `${p.project_id} ${p.project_name} ${placeOf(t, p)} ${healthName(t, p.health)} ${causeOf(t, p)}`.toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const pages = Math.max(1, Math.ceil(list.length / pageSize));
  const page = Math.min(pages, wantedPage);
  const omitted = report.total - report.problems.length;
  // A problem of a whole project or queue has no counts.
  const count = (p: ServiceProblem, n: number) => <Num of={n}>{f.count(p.group || n > 0 ? n : null)}</Num>;
  return (
    <Table
      items={list.slice((page - 1) * pageSize, page * pageSize)}
      trackBy={(p) => [p.project_id, p.queue_id, p.group_id, p.health, p.reason].join(' ')}
      ariaLabels={{ tableLabel: t('overview.attention') }}
      header={<Header variant="h2" counter={report.total > 0 ? `(${f.count(report.total)})` : ''}>{t('overview.attention')}</Header>}
      filter={(report.total > 0 || find !== '') && <div data-filter><Input type="search" ariaLabel={t('service.find')} placeholder={t('service.find')} value={find} clearAriaLabel={t('action.clear')} onChange={(e) => setFind(e.detail.value)} /></div>}
      pagination={pages > 1 && <Pagination currentPageIndex={page} pagesCount={pages} onChange={(e) => setPage(e.detail.currentPageIndex)} />}
      columnDefinitions={[
        { id: 'project', header: t('service.project'), isRowHeader: true, minWidth: 120, cell: (p) => <ProjectLink id={p.project_id} name={p.project_name} /> },
        { id: 'place', header: t('overview.where'), minWidth: 150, cell: (p) => <Place problem={p} /> },
        { id: 'health', header: t('queues.state'), cell: (p) => <ServiceMark health={p.health} /> },
        { id: 'cause', header: t('overview.problem'), minWidth: 200, wide: true, cell: (p) => causeOf(t, p) },
        { id: 'backlog', header: t('queues.backlog'), cell: (p) => count(p, p.backlog) },
        { id: 'inflight', header: t('queues.inflight'), cell: (p) => count(p, p.in_flight_messages) },
        { id: 'dead', header: t('queues.dead'), cell: (p) => count(p, p.dead_letters) },
        { id: 'since', header: t('overview.since'), cell: (p) => <Num>{p.since ? <Ago at={p.since} /> : '–'}</Num> },
      ]}
      empty={report.total > 0 ? <Empty title={t('palette.none')} /> : <AllClear answers={[answer]} complete={report.missing_nodes === 0} title={t('overview.calm')} />}
      footer={omitted > 0 && t('service.omitted', { n: omitted })}
    />
  );
}

function Busiest({ projects }: { projects: Project[] }) {
  const t = useT();
  const traffic = useTrafficColumns();
  const [editing, setEditing] = useState<Project>();
  return (
    <>
      <Table
        items={projects}
        trackBy="id"
        ariaLabels={{ tableLabel: t('service.busiest') }}
        header={<Header variant="h2" actions={<To path="/admin/projects?sort=requests">{t('service.all')}</To>}>{t('service.busiest')}</Header>}
        columnDefinitions={[
          { id: 'project', header: t('service.project'), isRowHeader: true, cell: (p) => <ProjectLink id={p.id} name={p.name} /> },
          { id: 'queue', header: t('service.busiestqueue'), cell: (p) => <span className="breakable"><Visible text={displayName({ name: p.health?.busiest_queue ?? '–' })} /></span> },
          ...traffic,
          { id: 'actions', header: t('alarms.actions'), cell: (p) => <Button variant="inline-link" ariaLabel={`${t('service.quotas')}: ${p.name || p.id}`} onClick={() => setEditing(p)}>{t('service.quotas')}</Button> },
        ]}
        empty={<Empty title={t('service.quiet')} />}
      />
      {editing && <EditProject project={editing} all={projects} onClose={() => setEditing(undefined)} />}
    </>
  );
}
