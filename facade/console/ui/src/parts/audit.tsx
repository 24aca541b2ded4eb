import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useInfiniteQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { auditPage, auditRoot, verifyAudit, type AuditFilter } from '../api/queries';
import type { AuditRecord, AuditReport } from '../api/types';
import { PageHeader } from '../app/page';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { useT, type T } from '../i18n';
import { changesOf } from '../lib/audit';
import { csv, download } from '../lib/export';
import { AuditFilterForm } from './auditfilter';
import { Action, actorsOf, Resource, Some, sourcesOf, useNames } from './auditrecord';
import { AsCode } from './code';
import { Empty, Failure } from './states';
import { Table } from './table';
import { Time } from './text';

/** An export keeps the IDs and operation names of the records. */
function toCSV(t: T, records: AuditRecord[]): string {
  const action = (r: AuditRecord) => (r.kind === 'change' ? (r.action ?? '') : (r.counts ?? []).map((c) => [c.calls, c.code, c.action].filter(Boolean).join(' ')).join('; '));
  const object = (r: AuditRecord) => [...Object.entries(r.object ?? {}).map(([k, v]) => `${k} ${k === 'changes' ? changesOf(r).join('; ') : Array.isArray(v) ? v.join(', ') : k === 'names' ? JSON.stringify(v) : v}`), ...new Set((r.counts ?? []).flatMap((c) => (c.queue ? [`queue ${c.queue}`] : [])))].join(' · ');
  return csv(
    ['sequence', 'time', 'kind', 'actor', 'action', 'object', 'source', 'status', 'code', 'request_id', 'hash', 'dry_run'],
    records.map((r) => [r.sequence, r.time, r.kind, actorsOf(t, r).join(', '), action(r), object(r), sourcesOf(r).join(', '), r.status ?? '', r.code ?? '', r.request_id ?? '', r.hash, String(r.dry_run ?? false)]),
  );
}

export function AuditTable({ service }: { service: boolean }) {
  const t = useT();
  const f = useFormat();
  const project = useProject();
  const [filter, setFilter] = useState<AuditFilter>({ kind: 'change' });
  const [report, setReport] = useState<AuditReport | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [busy, setBusy] = useState(false);
  const found = useInfiniteQuery({
    queryKey: ['audit', project, service, filter],
    queryFn: ({ pageParam }) => auditPage(project, service, filter, pageParam || undefined),
    initialPageParam: '',
    getNextPageParam: (last) => last.next,
  });
  const list = useMemo(() => found.data?.pages.flatMap((p) => p.records) ?? [], [found.data]);
  const names = useNames(service, list);
  const verify = async () => {
    setBusy(true);
    setError(null);
    try {
      setReport(await verifyAudit(project, service));
    } catch (err) {
      setError(err);
    }
    setBusy(false);
  };
  return (
    <SpaceBetween size="m">
      <PageHeader
        title={t(service ? 'nav.events' : 'nav.audit')}
        description={t(service ? 'audit.service' : 'audit.lead')}
        counter={list.length > 0 ? `(${f.count(list.length)}${found.hasNextPage ? '+' : ''})` : ''}
        actions={
          <SpaceBetween direction="horizontal" size="xs" alignItems="center">
            <AsCode request={{ method: 'GET', path: auditRoot(service), query: { ...filter, limit: 100 } }} />
            <Button iconName="refresh" ariaLabel={t('action.refresh')} onClick={() => void found.refetch()} />
            <Button loading={busy} onClick={() => void verify()}>{t('audit.verify')}</Button>
            <Button iconName="download" disabled={list.length === 0} disabledReason={t('wrong.emptylist')} onClick={() => download('audit.csv', 'text/csv', toCSV(t, list))}>{t('action.export')}</Button>
          </SpaceBetween>
        }
      />
      {report && <div role="status"><Alert type={report.intact ? 'success' : 'error'} dismissible onDismiss={() => setReport(null)} dismissAriaLabel={t('action.dismiss')}>{report.intact ? t('audit.intact', { n: f.count(report.records) }) : t('audit.broken', { n: report.broken?.sequence, reason: report.broken?.reason })}</Alert></div>}
      {error !== null && <Failure error={error} />}
      {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
      <Table
        items={list}
        trackBy={(r) => String(r.sequence)}
        loading={found.isPending}
        ariaLabels={{ tableLabel: t('nav.audit') }}
        filter={<AuditFilterForm service={service} filter={filter} onChange={setFilter} />}
        columnDefinitions={[
          { id: 'time', header: t('audit.when'), isRowHeader: true, width: 170, cell: (r) => <span className="number"><Time at={r.time} /></span> },
          { id: 'what', header: t('audit.what'), width: 190, wide: true, cell: (r) => <Action record={r} /> },
          { id: 'object', header: t('audit.object'), minWidth: 260, wide: true, cell: (r) => <Resource record={r} names={names} /> },
          { id: 'who', header: t('audit.who'), width: 160, cell: (r) => <><Some values={actorsOf(t, r)} />{sourcesOf(r).length > 0 && <div className="muted" title={t('audit.from')}><Some values={sourcesOf(r)} /></div>}</> },
          { id: 'result', header: t('audit.result'), width: 100, cell: (r) => (r.status === undefined ? '–' : <StatusIndicator type={r.status < 400 ? 'success' : r.status >= 500 ? 'warning' : 'error'}>{r.status}</StatusIndicator>) },
        ]}
        empty={<Empty title={t('audit.none')} text={t(found.hasNextPage ? 'audit.older' : 'audit.nonetext')} />}
        footer={found.hasNextPage && <Button loading={found.isFetchingNextPage} onClick={() => void found.fetchNextPage()}>{t('action.more')}</Button>}
      />
    </SpaceBetween>
  );
}
