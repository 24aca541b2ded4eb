import Button from '@cloudscape-design/components/button';
import Input from '@cloudscape-design/components/input';
import Pagination from '@cloudscape-design/components/pagination';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { send } from '../../api/http';
import { listProjects, showProjectUsage } from '../../api/queries';
import type { Project } from '../../api/types';
import { PageHeader } from '../../app/page';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { pressure } from '../../lib/quota';
import { Dialog } from '../../parts/dialog';
import { KeySecret } from '../../parts/keysecret';
import { Empty, Failure, Needs } from '../../parts/states';
import { Table } from '../../parts/table';
import { Num, Visible } from '../../parts/text';
import { StatusIndicator } from '../../plain';
import { EditProject } from './EditProject';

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
  const projects = useQuery(listProjects());
  const [find, setFind] = useState('');
  const [open, setOpen] = useState<{ project: Project | null; what: 'edit' | 'delete' } | null>(null);
  const [created, setCreated] = useState<Project | null>(null);
  const [wantedPage, setPage] = useState(1);
  const wanted = find.trim().toLowerCase();
  const list = (projects.data ?? []).filter((p) => `${p.id} ${p.name}`.toLowerCase().includes(wanted));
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
        filter={<div data-filter><Input type="search" ariaLabel={t('projects.find')} placeholder={t('projects.find')} value={find} clearAriaLabel={t('action.clear')} onChange={(e) => setFind(e.detail.value)} /></div>}
        pagination={pages > 1 && <Pagination currentPageIndex={page} pagesCount={pages} onChange={(e) => setPage(e.detail.currentPageIndex)} />}
        pageHeader={<PageHeader title={t('nav.projects')} description={t('projects.lead')} counter={projects.data ? `(${f.count(list.length)})` : ''} actions={<Button variant="primary" onClick={() => setOpen({ project: null, what: 'edit' })}>{t('projects.create')}</Button>} />}
        columnDefinitions={[
          { id: 'name', header: t('projects.name'), isRowHeader: true, cell: (p) => <><span className="breakable"><Visible text={p.name || '–'} /></span><Restrictions project={p} /></> },
          { id: 'id', header: t('projects.id'), cell: (p) => <span className="cell">{p.id}</span>, wide: true },
          { id: 'queues', header: t('projects.queues'), cell: (p) => <Used project={p} quota="queues" /> },
          { id: 'topics', header: t('nav.topics'), cell: (p) => <Used project={p} quota="topics" /> },
          { id: 'bytes', header: t('projects.bytes'), cell: (p) => <Used project={p} quota="stored_bytes" />, wide: true },
          {
            id: 'actions', header: t('alarms.actions'), minWidth: 180,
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

function Restrictions({ project: { frozen, held, move } }: { project: Project }) {
  const t = useT();
  return (frozen || held) && <div>{frozen && <StatusIndicator type="warning">{t('health.frozen')}</StatusIndicator>} {held && <StatusIndicator type="warning">{t('health.held')}</StatusIndicator>} {move && <div className="muted">{t(`move.${move}`)}</div>}</div>;
}

/** Used shows a project's usage beside its quota. Only the rows of the current page read their usage. */
function Used({ project, quota }: { project: Project; quota: 'queues' | 'topics' | 'stored_bytes' }) {
  const t = useT();
  const f = useFormat();
  const usage = useQuery(showProjectUsage(project.id)).data?.usage;
  const write = quota === 'stored_bytes' ? f.bytes : f.count;
  return <Num bad={Boolean(pressure({ kind: quota === 'stored_bytes' ? 'storage' : quota, used: usage?.[quota] ?? 0, quota: project.limits[quota] ?? 0 }))}>{t('usage.of', { used: write(usage?.[quota]), quota: write(project.limits[quota]) })}</Num>;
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
