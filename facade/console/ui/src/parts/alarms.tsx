import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import ButtonDropdown from '@cloudscape-design/components/button-dropdown';
import Header from '@cloudscape-design/components/header';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator, { type StatusIndicatorProps } from '@cloudscape-design/components/status-indicator';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json, send } from '../api/http';
import { alarmHistory, listAlarms } from '../api/queries';
import type { Alarm, NewAlarm, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { PageHeader } from '../app/page';
import { useWho } from '../app/session';
import { sentence, useFormat } from '../app/words';
import { useLocale, useT, type Key } from '../i18n';
import { writeValue } from '../lib/alarm';
import { download } from '../lib/export';
import { displayName } from '../lib/queuekind';
import { useLive } from '../live/live';
import { AlarmForm, metricName } from './alarmform';
import { Dialog } from './dialog';
import { Place } from './groupname';
import { useQueueName } from './queuename';
import { Empty, Failure, Needs, Skeleton, useOnly } from './states';
import { Table } from './table';
import { Time, To, Visible } from './text';

const looks: Record<Exclude<Alarm['status'], 'muted'>, StatusIndicatorProps.Type> = { ok: 'success', pending: 'pending', firing: 'error', disabled: 'stopped' };

const ready: [Key, NewAlarm][] = [
  ['alarms.suggest4', { name: 'needs-attention', metric: 'needs_attention', comparison: '>', threshold: 0, for_seconds: 600, severity: 'major' }],
  ['alarms.suggest1', { name: 'backlog-age', metric: 'oldest_message_age', comparison: '>', threshold: 600, for_seconds: 60, severity: 'major' }],
  ['alarms.suggest2', { name: 'dead-letters', metric: 'dead_avail_messages', comparison: '>', threshold: 0, for_seconds: 0, severity: 'minor' }],
  ['alarms.suggest3', { name: 'no-consumer', metric: 'growing_without_consumer', comparison: '>=', threshold: 1, for_seconds: 600, severity: 'critical' }],
];

/** AlarmState is green only if the alarm would notify: it is not muted, and no webhook is failing. */
function AlarmState({ alarm: a }: { alarm: Alarm }) {
  const t = useT();
  const f = useFormat();
  if (!a.enabled) return <StatusIndicator type="stopped">{t('alarm.disabled')}</StatusIndicator>;
  const errors = [...new Set(a.notification_errors)];
  const status = a.status === 'muted' ? 'firing' : a.status;
  const silent = a.muted_until !== null || errors.length > 0;
  return (
    <>
      {a.missing ? <StatusIndicator type="warning">{t(`alarm.missing.${a.missing}`)}</StatusIndicator> : <StatusIndicator type={silent && status === 'ok' ? 'info' : looks[status]}>{t(`alarm.${status}`)}</StatusIndicator>}
      {a.muted_until !== null && <div><StatusIndicator type="stopped">{t('alarm.muted', { at: f.moment(a.muted_until) })}</StatusIndicator></div>}
      {errors.map((text) => <div key={text}><StatusIndicator type="warning">{t('alarms.testfailed', { text })}</StatusIndicator></div>)}
    </>
  );
}

/** AlarmTable shows the alarms of the project, or those that concern a queue. */
export function AlarmTable({ queue }: { queue?: Queue }) {
  const t = useT();
  return <Needs permission="observe" inProject header={!queue && <PageHeader title={t('nav.alarms')} description={t('alarms.lead')} />}><List queue={queue} /></Needs>;
}

function List({ queue }: { queue?: Queue }) {
  const t = useT();
  const f = useFormat();
  const locale = useLocale();
  const flash = useFlash();
  const client = useQueryClient();
  const { project } = useWho();
  const only = useOnly();
  const alarms = useQuery({ ...listAlarms(project.id), refetchInterval: useLive().every(10_000) });
  const queueName = useQueueName();
  const [form, setForm] = useState<{ alarm: Alarm | null; draft: NewAlarm | null } | null>(null);
  const [deleting, setDeleting] = useState<Alarm | null>(null);
  const [history, setHistory] = useState<Alarm | null>(null);
  const list = (alarms.data?.alarms ?? []).filter((a) => !queue || a.queue_id === null || a.queue_id === queue.id);
  const renew = () => client.invalidateQueries({ queryKey: ['alarms'] });

  const act = async (a: Alarm, what: string) => {
    try {
      if (what === 'edit') setForm({ alarm: a, draft: null });
      else if (what === 'delete') setDeleting(a);
      else if (what === 'history') setHistory(a);
      else if (what === 'mute' || what === 'unmute') {
        await json(project.id, { method: 'POST', path: `/alarms/${a.id}/mute`, body: JSON.stringify({ seconds: what === 'mute' ? 3600 : 0 }) });
        await renew();
      } else if (what === 'test') {
        const sent = await json<{ deliveries: { success: boolean; error: string }[] }>(project.id, { method: 'POST', path: `/alarms/${a.id}/test` });
        const bad = sent.deliveries.find((d) => !d.success);
        flash(bad ? { type: 'warning', content: t('alarms.testfailed', { text: bad.error }) } : { type: 'success', content: t('alarms.tested', { n: sent.deliveries.length }) });
      }
    } catch (err) {
      flash({ type: 'error', content: sentence(t, err) });
    }
  };
  const save = async () => {
    try {
      download('dms-rules.yml', 'application/yaml', await send(project.id, { method: 'GET', path: '/alarms', query: { format: 'prometheus' } }, { headers: { Accept: '*/*' } }));
    } catch (err) {
      flash({ type: 'error', content: sentence(t, err) });
    }
  };
  const counter = alarms.data ? `(${list.length})` : '';
  const actions = (
    <SpaceBetween direction="horizontal" size="xs">
      <Button iconName="download" onClick={() => void save()} disabled={list.length === 0} disabledReason={t('wrong.emptylist')}>{t('alarms.prometheus')}</Button>
      <ButtonDropdown {...only('manage')} items={ready.map(([key], i) => ({ id: String(i), text: t(key) }))} onItemClick={(e) => setForm({ alarm: null, draft: ready[Number(e.detail.id)]![1] })}>{t('alarms.tellme')}</ButtonDropdown>
      <Button variant="primary" {...only('manage')} onClick={() => setForm({ alarm: null, draft: null })}>{t('alarms.create')}</Button>
    </SpaceBetween>
  );
  if (alarms.error && !alarms.data) {
    return (
      <SpaceBetween size="l">
        {!queue && <PageHeader title={t('nav.alarms')} description={t('alarms.lead')} />}
        <Failure error={alarms.error} retry={() => void alarms.refetch()} />
      </SpaceBetween>
    );
  }
  return (
    <>
      <Table
        items={list}
        trackBy="id"
        loading={alarms.isPending}
        enableKeyboardNavigation
        ariaLabels={{ tableLabel: t('nav.alarms') }}
        header={queue && <Header counter={counter} actions={actions}>{t('nav.alarms')}</Header>}
        pageHeader={!queue && <PageHeader title={t('nav.alarms')} description={t('alarms.lead')} counter={counter} actions={actions} />}
        columnDefinitions={[
          { id: 'name', header: t('alarms.name'), isRowHeader: true, minWidth: 140, cell: (a) => <><Visible text={a.name} />{a.description && <Box color="text-body-secondary"><Visible text={a.description} /></Box>}</> },
          {
            id: 'state', header: t('alarms.state'), minWidth: 150, wide: true,
            cell: (a) => (
              <>
                <AlarmState alarm={a} />
                {a.targets.slice(0, 3).map((x) => (
                  <div key={x.queue_id + (x.group_id ?? '')}>
                    <To path={`/queues/${x.queue_id}`}><Place {...x} /></To> <Box variant="span" color="text-body-secondary">{t('alarms.since', { at: f.time(x.since) })}</Box>
                  </div>
                ))}
              </>
            ),
          },
          { id: 'condition', header: t('alarms.condition'), minWidth: 220, wide: true, cell: (a) => t(a.for_seconds > 0 ? 'alarms.for' : 'alarms.now', { metric: metricName(t, a.metric), comparison: a.comparison, value: writeValue(a.metric, a.threshold, locale), time: f.duration(a.for_seconds) }) },
          { id: 'scope', header: t('alarms.scope'), cell: (a) => (a.queue_id ? (a.queue_name ? displayName({ name: a.queue_name }) : queueName(a.queue_id)) : t('alarms.all')) },
          { id: 'severity', header: t('alarms.severity'), cell: (a) => t(`severity.${a.severity}`) },
          {
            id: 'actions', header: t('alarms.actions'), minWidth: 120,
            cell: (a) => (
              <ButtonDropdown
                variant="icon"
                expandToViewport
                ariaLabel={t('alarms.actionsof', { name: a.name })}
                items={[
                  { id: 'history', text: t('alarms.history') },
                  { id: 'edit', text: t('alarms.edit'), ...only('manage') },
                  { id: a.muted_until ? 'unmute' : 'mute', text: t(a.muted_until ? 'alarms.unmute' : 'alarms.mute'), ...only('manage') },
                  { id: 'test', text: t('alarms.test'), ...only('manage') },
                  { id: 'delete', text: t('action.delete'), ...only('manage') },
                ]}
                onItemClick={(e) => void act(a, e.detail.id)}
              />
            ),
          },
        ]}
        empty={
          <Empty title={t('alarms.none')} text={t('alarms.nonetext')}>
            <SpaceBetween size="xs" alignItems="center">
              {ready.map(([key, draft]) => <Button key={key} {...only('manage')} onClick={() => setForm({ alarm: null, draft })}>{t(key)}</Button>)}
            </SpaceBetween>
          </Empty>
        }
      />
      {form && <AlarmForm alarm={form.alarm} draft={form.draft} queue={queue} onClose={() => setForm(null)} />}
      {history && <History alarm={list.find((a) => a.id === history.id) ?? history} onClose={() => setHistory(null)} />}
      {deleting && (
        <Dialog
          title={t('alarms.delete')}
          act={t('action.delete')}
          word={deleting.name}
          code={{ request: { method: 'DELETE', path: `/alarms/${deleting.id}` } }}
          run={async () => {
            await send(project.id, { method: 'DELETE', path: `/alarms/${deleting.id}` });
            await renew();
            flash({ type: 'success', content: t('alarms.deleted') });
          }}
          onClose={() => setDeleting(null)}
        />
      )}
    </>
  );
}

function History({ alarm, onClose }: { alarm: Alarm; onClose: () => void }) {
  const t = useT();
  const locale = useLocale();
  const { project } = useWho();
  const found = useQuery(alarmHistory(project.id, alarm.id));
  const what = (h: NonNullable<typeof found.data>['history'][number]) => {
    if (h.change) return <><Place {...h.change} /> – {t(`alarm.${h.change.from}`)} → {t(`alarm.${h.change.to}`)}{h.change.reason && ` (${h.change.reason})`}</>;
    if (h.delivery) return <Visible text={t(h.delivery.success ? 'alarms.delivered' : 'alarms.undelivered', { url: h.delivery.url, error: h.delivery.error })} />;
    return '';
  };
  return (
    <Modal visible size="large" header={`${t('alarms.history')} – ${alarm.name}`} closeAriaLabel={t('action.close')} onDismiss={onClose}>
      <Box padding={{ bottom: 's' }}><AlarmState alarm={alarm} /></Box>
      {found.error && <Failure error={found.error} retry={() => void found.refetch()} />}
      {found.isPending && <Skeleton />}
      {found.data && (
        <Table
          variant="embedded"
          items={found.data.history}
          ariaLabels={{ tableLabel: t('alarms.history') }}
          columnDefinitions={[
            { id: 'at', header: t('alarms.when'), cell: (h) => <Time at={h.at} />, isRowHeader: true, width: 200 },
            { id: 'what', header: t('alarms.event'), cell: what },
            { id: 'value', header: t('alarms.value'), cell: (h) => writeValue(alarm.metric, h.change?.value, locale), width: 110 },
          ]}
          empty={t('alarms.nohistory')}
        />
      )}
    </Modal>
  );
}
