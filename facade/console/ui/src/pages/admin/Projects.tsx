import Button from '@cloudscape-design/components/button';
import Input from '@cloudscape-design/components/input';
import Pagination from '@cloudscape-design/components/pagination';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useSearchParams } from 'react-router';
import { send } from '../../api/http';
import { listProjects, showProjectUsage } from '../../api/queries';
import type { Project } from '../../api/types';
import { PageHeader } from '../../app/page';
import { useNarrow } from '../../app/preferences';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { pressure } from '../../lib/quota';
import { useFresh } from '../../live/health';
import { useLive } from '../../live/live';
import { Dialog } from '../../parts/dialog';
import { ServiceMark } from '../../parts/health';
import { KeySecret } from '../../parts/keysecret';
import { Empty, Failure, Needs } from '../../parts/states';
import { Table, type Column } from '../../parts/table';
import { Num, To, Visible } from '../../parts/text';
import { EditProject } from './EditProject';
import { healthEvery, orders, sortProjects } from './projectlist';
import { useTrafficColumns } from './traffic';

const pageSize = 20;

export default function Projects() {
  const t = useT();
  return (
    <Needs permission="operate" header={<PageHeader title={t('nav.projects')} description={t('projects.lead')} />}>
      <List />
    </Needs>
  );
}

function List() {
  const t = useT();
  const f = useFormat();
  const narrow = useNarrow();
  const projects = useQuery({ ...listProjects(), refetchInterval: useLive().every(healthEvery) });
  const fresh = useFresh([projects]);
  const traffic = useTrafficColumns();
  const [params, setParams] = useSearchParams();
  const [find, setFind] = useState(params.get('find') ?? '');
  const order = orders.find((o) => o === params.get('sort')) ?? 'name';
  const reversed = params.has('reversed');
  const [open, setOpen] = useState<{ project: Project | null; what: 'edit' | 'delete' } | null>(null);
  const [created, setCreated] = useState<Project | null>(null);
  const [wantedPage, setPage] = useState(1);
  const wanted = find.trim().toLowerCase();
  const list = sortProjects((projects.data ?? []).filter((p) => `${p.id} ${p.name} ${p.account ?? ''}`.toLowerCase().includes(wanted)), order, reversed);
  const sort = (by: string, reverse: boolean) => {
    setPage(1);
    setParams((p) => (p.set('sort', by), reverse ? p.set('reversed', '1') : p.delete('reversed'), p), { replace: true });
  };
  const sortable: Column<Project>[] = [
    { id: 'name', header: t('projects.name'), isRowHeader: true, minWidth: 150, cell: (p) => <Name project={p} /> },
    { id: 'health', header: t('queues.state'), cell: (p) => <State project={p} fresh={fresh} /> },
    ...traffic,
  ];
  const pages = Math.max(1, Math.ceil(list.length / pageSize));
  const page = Math.min(pages, wantedPage);
  return (
    <>
      {projects.error && <Failure error={projects.error} retry={() => void projects.refetch()} />}
      <Table
        items={list.slice((page - 1) * pageSize, page * pageSize)}
        trackBy="id"
        loading={projects.isPending}
        enableKeyboardNavigation
        ariaLabels={{ tableLabel: t('nav.projects') }}
        filter={
          <SpaceBetween size="s">
            <div data-filter><Input type="search" ariaLabel={t('projects.find')} placeholder={t('projects.find')} value={find} clearAriaLabel={t('action.clear')} onChange={(e) => setFind(e.detail.value)} /></div>
            {narrow && (
              <label className="sort">
                {t('queues.sort')}
                <select value={order} onChange={(e) => sort(e.target.value, false)}>{sortable.map((c) => <option key={c.id} value={c.id}>{c.header}</option>)}</select>
              </label>
            )}
          </SpaceBetween>
        }
        sortingColumn={{ sortingField: order }}
        sortingDescending={(order === 'name') === reversed}
        onSortingChange={({ detail: { sortingColumn: { sortingField: by = 'name' } } }) => sort(by, by === order && !reversed)}
        pagination={pages > 1 && <Pagination currentPageIndex={page} pagesCount={pages} onChange={(e) => setPage(e.detail.currentPageIndex)} />}
        pageHeader={<PageHeader title={t('nav.projects')} description={t('projects.lead')} counter={projects.data ? `(${f.count(list.length)})` : ''} actions={<Button variant="primary" onClick={() => setOpen({ project: null, what: 'edit' })}>{t('projects.create')}</Button>} />}
        columnDefinitions={[
          ...sortable.map((column) => ({ ...column, sortingField: column.id })),
          { id: 'usage', header: t('nav.usage'), wide: true, cell: (p) => <><Used project={p} quota="queues" /><Used project={p} quota="topics" /><Used project={p} quota="stored_bytes" /></> },
          {
            id: 'actions', header: t('alarms.actions'), minWidth: 140,
            cell: (p) => (
              <SpaceBetween direction="horizontal" size="m">
                <Button variant="inline-link" ariaLabel={`${t('projects.change')} ${p.name}`} onClick={() => setOpen({ project: p, what: 'edit' })}>{t('projects.change')}</Button>
                <Button variant="inline-link" ariaLabel={`${t('action.delete')} ${p.name}`} onClick={() => setOpen({ project: p, what: 'delete' })}>{t('action.delete')}</Button>
              </SpaceBetween>
            ),
          },
        ]}
        empty={<Empty title={t('projects.none')} />}
      />
      {open?.what === 'edit' && <EditProject project={open.project} all={projects.data ?? []} onSaved={setCreated} onClose={() => setOpen(null)} />}
      {open?.what === 'delete' && <Delete project={open.project!} onClose={() => setOpen(null)} />}
      {created?.access_key && <KeySecret project={created.id} credential={created.access_key} onClose={() => setCreated(null)} />}
    </>
  );
}

function Name({ project: { id, name, account } }: { project: Project }) {
  const t = useT();
  return (
    <>
      <span className="breakable"><Visible text={name || '–'} /></span>
      <div className="cell muted identifiers">{id}{account && <div>{t('projects.account', { account })}</div>}</div>
    </>
  );
}

/** State shows the project's worst problem. A freeze or hold is shown also without a sample, and beside a worse problem. */
function State({ project: { id, health, frozen, held, move }, fresh }: { project: Project; fresh: boolean }) {
  const t = useT();
  const sampled = !health || (health.health === 'healthy' && !fresh) ? 'unknown' : health.health;
  const restrictions = [...(frozen ? ['frozen'] : []), ...(held ? ['held'] : [])];
  // The sample lags behind a freeze or hold, and behind its end.
  const worse = !['healthy', 'unknown', 'frozen'].includes(sampled);
  const states = worse ? [...new Set([sampled, ...restrictions])] : restrictions.length > 0 ? restrictions : [sampled === 'frozen' ? 'unknown' : sampled];
  return (
    <>
      {states.map((state) => <div key={state}><ServiceMark health={state} /></div>)}
      {move && <div className="muted">{t(`move.${move}`)}</div>}
      {health && health.problems > 0 && <To path={`/admin/health?find=${id}`}>{t('service.problems', { n: health.problems })}</To>}
    </>
  );
}

const usageLabels = { queues: 'projects.queues', topics: 'nav.topics', stored_bytes: 'queues.stored' } as const;

/** Used shows a project's usage beside its quota. Only the rows of the current page read their usage. */
function Used({ project, quota }: { project: Project; quota: 'queues' | 'topics' | 'stored_bytes' }) {
  const t = useT();
  const f = useFormat();
  const usage = useQuery(showProjectUsage(project.id)).data?.usage;
  const write = quota === 'stored_bytes' ? f.bytes : f.count;
  const [used, limit] = [usage?.[quota], project.limits[quota]];
  const tight = used !== undefined && limit !== undefined && pressure({ used, quota: limit });
  return <div><Num bad={Boolean(tight)}><span className="muted">{t(usageLabels[quota])}</span> {t('usage.of', { used: write(used), quota: write(limit) })}</Num></div>;
}

function Delete({ project, onClose }: { project: Project; onClose: () => void }) {
  const t = useT();
  const f = useFormat();
  const client = useQueryClient();
  const current = useQuery({ ...showProjectUsage(project.id), queryKey: ['dry', project.id, 'contents', 'usage'] });
  const usage = current.data?.usage;
  const request = { method: 'DELETE', path: `/admin/v1/projects/${project.id}` } as const;
  const run = async () => {
    await send('', request);
    await client.invalidateQueries({ queryKey: ['projects'] });
  };
  return (
    <Dialog title={t('projects.delete')} act={t('action.delete')} word={project.name || project.id} blocked={current.isPending && t('wrong.waiting')} code={{ request }} run={run} onClose={onClose}>
      <span>{t('projects.deletetext')}</span>
      <span aria-live="polite">{usage ? t('projects.deletecount', { queues: usage.queues, bytes: f.bytes(usage.stored_bytes) }) : t(current.isPending ? 'redrive.counting' : 'delete.unknown')}</span>
    </Dialog>
  );
}
