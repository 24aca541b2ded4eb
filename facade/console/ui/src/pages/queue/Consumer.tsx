import Alert from '@cloudscape-design/components/alert';
import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import ExpandableSection from '@cloudscape-design/components/expandable-section';
import FormField from '@cloudscape-design/components/form-field';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SegmentedControl from '@cloudscape-design/components/segmented-control';
import Select from '@cloudscape-design/components/select';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery } from '@tanstack/react-query';
import { memo, useEffect, useMemo, useState } from 'react';
import { ackRequest, consumeRequest, type AckStatus } from '../../api/messages';
import { listGroups } from '../../api/queries';
import { useProject } from '../../app/session';
import { sentence, useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { readable } from '../../lib/content';
import { ndjson, download } from '../../lib/export';
import { percentile } from '../../lib/percentile';
import { oneLine } from '../../lib/visible';
import { Body, BodySize } from '../../parts/body';
import { AsCode } from '../../parts/code';
import { Copy } from '../../parts/copy';
import { NumberField } from '../../parts/numberfield';
import { Failure } from '../../parts/states';
import { Submit } from '../../parts/submit';
import { Time, To, Visible } from '../../parts/text';
import { Attributes } from '../../parts/viewer';
import { marked, wrongNumber } from '../../parts/wrong';
import { batchOf, useConsuming, type AckMode, type Taken } from './consuming';
import type { TabProps } from './tabprops';

const intervals = [3, 5, 10, 30];

export function Consumer({ queue, group: wanted }: TabProps & { group?: string | undefined }) {
  const t = useT();
  const f = useFormat();
  const project = useProject();
  const groups = useQuery(listGroups(project, queue.id));
  const run = useConsuming(project, queue.id);
  const [chosen, setGroup] = useState(wanted ?? '');
  const [kind, setKind] = useState('normal');
  const [number, setNumber] = useState('5');
  const [interval, setIntervalSeconds] = useState(3);
  const [ackWait, setAckWait] = useState('30');
  const [mode, setMode] = useState<AckMode>('hand');
  const [more, setMore] = useState(false);
  const [now, setNow] = useState(Date.now);
  const moving = run.running || run.rows.some((r) => r.fate === 'held');
  const { lapse } = run;

  useEffect(() => {
    if (!moving) return undefined;
    const timer = setInterval(() => {
      setNow(Date.now());
      lapse(Date.now());
    }, 250);
    return () => clearInterval(timer);
  }, [moving, lapse]);

  const options = (groups.data?.groups ?? []).filter((g) => !g.target).map((g) => ({ value: g.id, label: g.name, description: `${t('queues.backlog')}: ${f.count(g.available_messages)}` }));
  const group = options.some((o) => o.value === chosen) ? chosen : (options[0]?.value ?? '');
  const errors = { number: wrongNumber(t, number, 1, 1000), ackWait: wrongNumber(t, ackWait, 15, 300) };
  const count = errors.number ? 1 : Number(number);
  const wait = errors.ackWait ? 30 : Number(ackWait);
  const blocked = group === '' ? t('state.loading') : marked(t, errors.number, errors.ackWait);
  const dead = kind === 'dead';
  const request = consumeRequest(queue.id, { group: group || 'GROUP_ID', dead, most: batchOf(mode, count), wait: interval, ackWait: wait });
  const { paused, max_in_flight: limited } = groups.data?.groups.find((g) => g.id === group)?.delivery ?? {};
  const behind = run.rows.some((r) => r.fate === 'held') && (dead || limited || queue.queue_mode === 'FIFO');
  const progress = t('consume.progress', { got: run.got, want: run.want });

  if (groups.error && !groups.data) return <Failure error={groups.error} retry={() => void groups.refetch()} />;
  const times = run.rows.flatMap((r) => (r.meta?.delivery_count === 1 ? [Math.max(0, (r.received - new Date(r.meta.sent).getTime()) / 1000)] : []));
  const left = run.next === null ? 0 : Math.max(0, Math.ceil((run.next - now) / 1000));
  return (
    <SpaceBetween size="m">
      <Container header={<Header variant="h2" actions={<AsCode request={request} />} description={t(mode === 'auto' ? 'consume.autolead' : 'consume.lead')}>{t('consume.title')}</Header>}>
        {groups.data && options.length === 0 ? (
          <Alert type="info" action={<To path={`/queues/${queue.id}?tab=groups`}>{t('groups.create')}</To>}>{t(groups.data.groups.length > 0 ? 'target.noconsumer' : 'consume.nogroups')}</Alert>
        ) : (
          <form onSubmit={(e) => (e.preventDefault(), !blocked && !moving && void run.start({ group, dead, number: count, interval, ackWait: wait, mode }))}>
            <SpaceBetween size="m">
              <div className="pair">
                <FormField label={t('consume.group')} stretch>
                  <Select selectedOption={options.find((o) => o.value === group) ?? null} options={options} onChange={(e) => setGroup(e.detail.selectedOption.value ?? '')} statusType={groups.isPending ? 'loading' : 'finished'} />
                </FormField>
                <NumberField label={t('consume.number')} error={errors.number} value={number} onChange={setNumber} />
              </div>
              <FormField label={<span id="consume-mode">{t('consume.mode')}</span>} stretch>
                <SegmentedControl ariaLabelledby="consume-mode" selectedId={mode} onChange={(e) => setMode(e.detail.selectedId as AckMode)} options={(['hand', 'auto'] as const).map((m) => ({ id: m, text: t(`consume.${m}`), disabled: moving && m !== mode, disabledReason: t('consume.busy') }))} />
              </FormField>
              <SpaceBetween direction="horizontal" size="xs" alignItems="center">
                {/* Keys of their own: one element made of both would submit the form when it is stopped. */}
                {moving ? <Button key="stop" iconName="status-stopped" formAction="none" onClick={() => run.stop()}>{t(mode === 'auto' ? 'consume.stop' : 'consume.stoprelease')}</Button> : <Submit key="start" iconName="play" blocked={blocked}>{t(mode === 'auto' ? 'consume.startauto' : 'consume.start', { n: errors.number ? '' : count })}</Submit>}
                <Button formAction="none" disabled={run.rows.length === 0} disabledReason={t('wrong.emptylist')} onClick={run.clear}>{t('consume.clear')}</Button>
                <Button formAction="none" iconName="download" disabled={run.rows.length === 0} disabledReason={t('wrong.emptylist')} ariaLabel={t('action.export')} onClick={() => download(`${queue.name}-consumed.ndjson`, 'application/x-ndjson', ndjson(run.rows.map((r) => ({ sequence: r.meta?.sequence ?? 0, sent: r.meta?.sent ?? '', labels: r.tags, group_key: r.group_key, body: r.body, ...(r.meta?.id ? { id: r.meta.id } : {}), ...(r.attributes ? { attributes: r.attributes } : {}) }))))} />
                {run.running && (
                  <StatusIndicator type="in-progress">
                    {progress} · {run.asking ? t('consume.asking') : t('consume.nextin', { n: left })}
                  </StatusIndicator>
                )}
              </SpaceBetween>
              {run.running && run.empty && (paused || behind) && <Alert type="info">{t(paused ? 'delivery.retention' : 'consume.behind')}</Alert>}
              <ExpandableSection headerText={t('consume.more')} expanded={more || errors.ackWait !== ''} onChange={(e) => setMore(e.detail.expanded)}>
                <SpaceBetween size="m">
                  <FormField label={<span id="consume-kind">{t('consume.kind')}</span>} stretch>
                    <SegmentedControl ariaLabelledby="consume-kind" selectedId={kind} onChange={(e) => setKind(e.detail.selectedId)} options={[{ id: 'normal', text: t('consume.normal') }, { id: 'dead', text: t('consume.dead'), disabled: queue.redrive_policy === 'disable', disabledReason: t('dead.off') }]} />
                  </FormField>
                  <div className="pair">
                    <FormField label={t('consume.interval')}>
                      <Select selectedOption={{ value: String(interval), label: t('consume.seconds', { n: interval }) }} options={intervals.map((n) => ({ value: String(n), label: t('consume.seconds', { n }) }))} onChange={(e) => setIntervalSeconds(Number(e.detail.selectedOption.value))} />
                    </FormField>
                    <NumberField label={t('consume.ackwait')} error={errors.ackWait} value={ackWait} onChange={setAckWait} />
                  </div>
                </SpaceBetween>
              </ExpandableSection>
              {run.error !== null && <Failure error={run.error} />}
            </SpaceBetween>
          </form>
        )}
      </Container>
      <div aria-live="polite" className="quiet">{run.rows.length > 0 ? progress : ''}</div>
      {times.length > 0 && <p className="muted waited">{t('consume.waited', { half: f.duration(percentile(times, 50)), most: f.duration(percentile(times, 95)), all: f.duration(percentile(times, 99)) })}</p>}
      {run.rows.length === 0 ? <p className="hint">{t('consume.empty')}</p> : (
        <ol className="taken">
          {run.rows.map((r) => <Row key={r.key} row={r} queue={queue.id} left={secondsLeft(r, now)} ackWait={wait} settle={run.settle} />)}
        </ol>
      )}
    </SpaceBetween>
  );
}

const secondsLeft = (row: Taken, now: number) => (row.fate === 'held' ? Math.max(0, Math.ceil((row.deadline - Math.max(now, row.received)) / 1000)) : 0);

const Row = memo(function Row({ row, queue, left, ackWait, settle }: { row: Taken; queue: string; left: number; ackWait: number; settle: (r: Taken, s: AckStatus) => Promise<void> }) {
  const t = useT();
  const f = useFormat();
  const { failed } = row;
  const tags = row.meta?.labels ?? row.tags;
  const preview = useMemo(() => oneLine(readable(row.body, false), 200), [row.body]);
  return (
    <li data-fate={row.fate}>
      <div className="taken-head">
        <span className="number">{t('viewer.sent')} <Time at={row.meta?.sent} /></span>
        <span className="number">{t('viewer.size')} <BodySize body={row.body} /></span>
        {row.group_key && <span>{t('viewer.key')} <Visible text={row.group_key} /></span>}
        {row.meta && <span>{t('viewer.title', { n: f.count(row.meta.sequence) })}, {t('consume.nth', { n: row.meta.delivery_count })}</span>}
        <span className="grow" />
        {row.fate === 'acked' && <StatusIndicator type="success">{t('consume.acked')}</StatusIndicator>}
        {row.fate === 'failed' && <StatusIndicator type="error">{t('consume.failed')}</StatusIndicator>}
        {row.fate === 'released' && <StatusIndicator type="stopped">{t('consume.released')}</StatusIndicator>}
        {row.fate === 'returns' && <StatusIndicator type="warning">{t('consume.returns')}</StatusIndicator>}
        {row.fate === 'held' && (
          <span className="countdown">
            <meter min={0} max={Math.max(ackWait, left)} low={10} optimum={ackWait} value={left} aria-label={t('consume.left', { n: left })} />
            {t('consume.seconds', { n: left })}
          </span>
        )}
        {row.fate === 'held' && (
          <SpaceBetween direction="horizontal" size="xxs" alignItems="center">
            <Button onClick={() => void settle(row, 'success')}>{t('consume.ack')}</Button>
            <Button onClick={() => void settle(row, 'release')}>{t('consume.release')}</Button>
            <Button onClick={() => void settle(row, 'fail')}>{t('consume.fail')}</Button>
            <AsCode request={ackRequest(queue, row.group, row.dead, [row.handler], 'success')} />
          </SpaceBetween>
        )}
      </div>
      {failed && <Alert type="error" action={row.fate === 'held' && <Button onClick={() => void settle(row, failed.status)}>{t('state.retry')}</Button>}>{sentence(t, failed.error)}</Alert>}
      <ExpandableSection headerText={<span className="cell"><Visible text={preview} /></span>}>
        <SpaceBetween size="s">
          <Body body={row.body} queue={queue} />
          <KeyValuePairs
            columns={2}
            minColumnWidth={150}
            items={[
              { label: t('viewer.id'), value: row.meta?.id ? <Copy variant="inline" text={row.meta.id} label={t('viewer.id')} /> : '–' },
              { label: t('viewer.labels'), value: tags.join(', ') || '–' },
            ]}
          />
          {row.attributes && <Attributes json={row.attributes} />}
        </SpaceBetween>
      </ExpandableSection>
    </li>
  );
});
