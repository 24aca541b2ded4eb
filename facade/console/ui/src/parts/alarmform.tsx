import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import Select from '@cloudscape-design/components/select';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../api/http';
import { listGroups, listQueues } from '../api/queries';
import type { Alarm, NewAlarm, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { known, translate, useLocale, useT, type T } from '../i18n';
import { round, writeValue } from '../lib/alarm';
import { randomID } from '../lib/browser';
import type { Locale } from '../lib/format';
import { isSecret, isURL, newSecret } from '../lib/httptarget';
import { displayName } from '../lib/queuekind';
import { useAlarmPreview, useRecordedFirings } from './alarmpreview';
import { Dialog } from './dialog';
import { NumberField } from './numberfield';
import { SecretField } from './secretfield';
import { Threshold } from './threshold';
import { marked, wrongDecimal } from './wrong';

export function metricName(t: T, id: string): string {
  const key = `metric.${id}`;
  return known(key) ? t(key) : id;
}

/** generatedName describes a condition within the length of a name. */
function generatedName(locale: Locale, queue: string | undefined, { metric, comparison, threshold }: Pick<Alarm, 'metric' | 'comparison' | 'threshold'>): string {
  const t: T = (key) => translate(locale, key);
  const name = `${queue ? displayName({ name: queue }) : t('alarms.all')}: ${metricName(t, metric)} ${comparison} ${writeValue(metric, threshold, locale)}`;
  return name.length > 64 ? name.slice(0, 63) + '…' : name;
}

/** A generated name follows the condition when the alarm is edited, in whichever language it was created. */
const hasGeneratedName = (alarm: Alarm) => (['en', 'fr'] as const).some((locale) => displayName(alarm) === generatedName(locale, alarm.queue_name, alarm));

const metrics = ['available_messages', 'needs_attention', 'oldest_message_age', 'dead_avail_messages', 'in_flight_messages', 'time_to_drain', 'stuck_for', 'blocked_for', 'growing_for', 'growing_without_consumer', 'queued_messages', 'stored_bytes'];
/** These are measured of a queue, and the others of each group. */
const ofQueues = ['queued_messages', 'stored_bytes'];
/** These are 1 or 0, so the only useful threshold is 0. */
const yesOrNo = ['needs_attention', 'growing_without_consumer'];
const day = 86_400;
const comparisons = ['>', '>=', '<', '<='] as const;
const severities = ['critical', 'major', 'minor', 'info'] as const;

/** wrongResolve rejects a resolve threshold at which the alarm would fire. */
function wrongResolve(t: T, resolve: number, comparison: string, threshold: number): string {
  if (!Number.isFinite(resolve)) return t('wrong.nan');
  if (comparison.startsWith('>')) return resolve > threshold ? t('alarms.resolvemost', { threshold }) : '';
  return resolve < threshold ? t('alarms.resolveleast', { threshold }) : '';
}

interface Props {
  alarm: Alarm | null;
  /** What a new alarm begins with. Without a threshold it gets one above what was measured. */
  draft: Partial<NewAlarm> | null;
  queue: Queue | undefined;
  onClose: () => void;
}

export function AlarmForm({ alarm, draft, queue, onClose }: Props) {
  const t = useT();
  const f = useFormat();
  const locale = useLocale();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const queues = useQuery(listQueues(project));
  const from = alarm ?? draft;
  const [named, setName] = useState(alarm && hasGeneratedName(alarm) ? undefined : from?.name);
  const [metric, setMetric] = useState(from?.metric ?? 'available_messages');
  const [comparison, setComparison] = useState<NewAlarm['comparison']>((from?.comparison as NewAlarm['comparison'] | undefined) ?? '>');
  const [typed, setThreshold] = useState(from?.threshold === undefined ? undefined : String(from.threshold));
  const [seconds, setSeconds] = useState(String(from?.for_seconds ?? 60));
  const [resolve, setResolve] = useState(String(from?.resolve_threshold ?? ''));
  const [resolveSeconds, setResolveSeconds] = useState(String(from?.resolve_for_seconds || ''));
  const [severity, setSeverity] = useState<(typeof severities)[number]>(from?.severity ?? 'major');
  const [where, setWhere] = useState(alarm?.queue_id ?? queue?.id ?? '');
  const [group, setGroup] = useState(from?.group_id ?? '');
  const [enabled, setEnabled] = useState(alarm?.enabled ?? true);
  const [url, setURL] = useState(alarm?.webhooks[0]?.url ?? '');
  const [typedSecret, setSecret] = useState<string>();
  const [generated] = useState(newSecret);
  // The service keeps the secret of a URL that the alarm already has.
  const stored = alarm?.webhooks.some((w) => w.url === url) ?? false;
  const secret = url === '' ? '' : (typedSecret ?? (stored ? '' : generated));

  const grouped = where !== '' && !ofQueues.includes(metric);
  const groups = useQuery({ ...listGroups(project, where), enabled: grouped });
  const scope = { metrics: [metric], ...(where ? { queue: where } : {}), ...(grouped && group ? { group } : {}) };
  const preview = useAlarmPreview(scope, comparison);
  const { curve } = preview;
  const usual = yesOrNo.includes(metric) ? '0' : preview.pending ? '' : String(round(Math.max(metric.endsWith('bytes') ? 1 << 30 : 10, ...curve.map((v) => (v ?? 0) * 1.5))));
  // A suggestion that changed in the focused field would drop the selection, and typing would append to it.
  const [pinned, pin] = useState<{ subject: string; value: string }>();
  const subject = JSON.stringify([scope, comparison]);
  const threshold = typed ?? (pinned?.subject === subject ? pinned.value : usual);
  const show = (v: number) => writeValue(metric, v, locale);
  const queueName = queues.data?.queues.find((q) => q.id === where)?.name ?? (where ? alarm?.queue_name : undefined);
  const name = named ?? generatedName(locale, queueName, { metric, comparison, threshold: Number(threshold) });

  const others = alarm?.webhooks.slice(1) ?? [];
  const body: NewAlarm = {
    name,
    metric,
    comparison,
    threshold: Number(threshold),
    for_seconds: Number(seconds),
    severity,
    enabled,
    ...(alarm?.description ? { description: alarm.description } : {}),
    ...(resolve ? { resolve_threshold: Number(resolve) } : {}),
    ...(resolveSeconds ? { resolve_for_seconds: Number(resolveSeconds) } : {}),
    ...(where ? { queue_id: where } : {}),
    ...(grouped && group ? { group_id: group } : {}),
    ...(url || others.length > 0 ? { webhooks: [...(url ? [{ url, ...(secret ? { secret } : {}) }] : []), ...others] } : {}),
  };
  const request = { method: alarm ? 'PUT' : 'POST', path: alarm ? `/alarms/${alarm.id}` : '/alarms', body: JSON.stringify(body) } as const;
  const shown = { ...request, body: JSON.stringify(secret ? { ...body, webhooks: [{ url, secret: 'WEBHOOK_SECRET' }, ...others] } : body) };
  const errors = {
    name: name.trim() === '' ? t('wrong.empty') : name.length > 64 ? t('wrong.long', { n: name.length, most: 64 }) : '',
    threshold: threshold !== '' && Number.isFinite(Number(threshold)) ? '' : t('wrong.nan'),
    seconds: wrongDecimal(t, seconds, 0, day),
    resolve: resolve && wrongResolve(t, Number(resolve), comparison, Number(threshold)),
    resolveSeconds: resolveSeconds && wrongDecimal(t, resolveSeconds, 0, day),
    url: url !== '' && !isURL(url) && t('http.badurl'),
    secret: url !== '' && !isSecret(secret, stored),
  };
  const suggesting = typed === undefined && threshold === '';
  // With this key, a retry after a lost response creates no second alarm.
  const [idempotencyKey] = useState(randomID);
  const run = async () => {
    await json(project, request, { headers: { 'Idempotency-Key': idempotencyKey } });
    await client.invalidateQueries({ queryKey: ['alarms'] });
    flash({ type: 'success', content: t('alarms.saved') });
  };
  const rule = { comparison, threshold: body.threshold, hold: body.for_seconds ?? 0, resolve: body.resolve_threshold ?? null, calm: body.resolve_for_seconds ?? 0 };
  const { times: estimated, now } = preview.count(rule);
  const recorded = useRecordedFirings(alarm);
  const unchanged = (['metric', 'comparison', 'threshold', 'for_seconds', 'resolve_threshold', 'queue_id', 'group_id'] as const).every((field) => (body[field] ?? null) === alarm?.[field]) && rule.calm === alarm?.resolve_for_seconds;
  const times = unchanged ? Math.max(estimated, recorded) : estimated;
  const places = [{ value: '', label: t('alarms.all') }, ...(queues.data?.queues ?? []).map((q) => ({ value: q.id, label: displayName(q) }))];
  const groupOptions = [{ value: '', label: t('alarms.allgroups') }, ...(groups.data?.groups ?? []).map((g) => ({ value: g.id, label: g.name }))];
  return (
    <Dialog title={t(alarm ? 'alarms.edit' : 'alarms.create')} act={t(alarm ? 'action.save' : 'action.create')} size="large" blocked={suggesting ? t('wrong.waiting') : marked(t, ...Object.values(errors))} code={{ request: shown }} run={run} onClose={onClose}>
      <FormField label={t('alarms.name')} errorText={errors.name}><Input value={name} onChange={(e) => setName(e.detail.value)} /></FormField>
      <div className="pair">
        <FormField label={t('alarms.metric')}>
          <Select selectedOption={{ value: metric, label: metricName(t, metric) }} options={metrics.map((m) => ({ value: m, label: metricName(t, m) }))} onChange={(e) => setMetric(e.detail.selectedOption.value!)} />
        </FormField>
        <FormField label={t('alarms.comparison')}>
          <Select selectedOption={{ value: comparison, label: comparison }} options={comparisons.map((c) => ({ value: c, label: c }))} onChange={(e) => setComparison(e.detail.selectedOption.value as NewAlarm['comparison'])} />
        </FormField>
        <NumberField label={t('alarms.threshold')} error={suggesting ? '' : errors.threshold} value={threshold} onFocus={() => pin({ subject, value: threshold })} onBlur={() => threshold === '' && pin(undefined)} onChange={setThreshold} />
        <NumberField label={t('alarms.seconds')} error={errors.seconds} value={seconds} onChange={setSeconds} />
      </div>
      <div className="pair">
        <NumberField label={t('alarms.resolve')} error={errors.resolve} value={resolve} placeholder={t('alarms.asthreshold')} onChange={setResolve} />
        <NumberField label={t('alarms.resolveseconds')} error={errors.resolveSeconds} value={resolveSeconds} placeholder="0" onChange={setResolveSeconds} />
      </div>
      <div className="pair">
        <FormField label={t('alarms.queue')}>
          <Select selectedOption={places.find((p) => p.value === where) ?? null} options={places} filteringType="auto" onChange={(e) => (setWhere(e.detail.selectedOption.value ?? ''), setGroup(''))} />
        </FormField>
        {grouped && (
          <FormField label={t('peek.group')}>
            <Select selectedOption={groupOptions.find((g) => g.value === group) ?? null} options={groupOptions} onChange={(e) => setGroup(e.detail.selectedOption.value ?? '')} />
          </FormField>
        )}
        <FormField label={t('alarms.severity')}>
          <Select selectedOption={{ value: severity, label: t(`severity.${severity}`) }} options={severities.map((s) => ({ value: s, label: t(`severity.${s}`) }))} onChange={(e) => setSeverity(e.detail.selectedOption.value as typeof severity)} />
        </FormField>
      </div>
      {curve.some((v) => v !== null) ? (
        <>
          <Threshold values={curve} threshold={errors.threshold ? 0 : Number(threshold)} write={show} onChange={(n) => setThreshold(String(n))} />
          {!errors.threshold && preview.ready && (
            <StatusIndicator type={now > 0 ? 'warning' : 'info'}>
              {now > 0 ? t(ofQueues.includes(metric) ? 'alarms.nowqueues' : 'alarms.nowgroups', { n: now }) : t('alarms.wouldhave', { n: times })}
            </StatusIndicator>
          )}
          {preview.earlierStep !== undefined && rule.hold < preview.earlierStep && <Box color="text-body-secondary">{t('alarms.coarse', { step: f.duration(preview.earlierStep) })}</Box>}
        </>
      ) : <Box color="text-body-secondary">{t(preview.pending ? 'state.loading' : preview.failed ? 'state.failed' : 'alarms.nodata')}</Box>}
      <FormField label={<>{t('alarms.webhook')} <i>– {t('create.optional')}</i></>} constraintText={t('alarms.webhookhint')} errorText={errors.url}>
        <Input type="url" value={url} placeholder="https://hooks.example.org/dms" onChange={(e) => setURL(e.detail.value.trim())} />
      </FormField>
      {url !== '' && <SecretField value={secret} stored={stored} newURL={!stored && Boolean(alarm?.webhooks.length)} onChange={setSecret} />}
      {url === '' && others.length === 0 && <Alert type="warning">{t('alarms.nobodytold')}</Alert>}
      <Checkbox checked={enabled} onChange={(e) => setEnabled(e.detail.checked)}>{t('alarms.enabled')}</Checkbox>
    </Dialog>
  );
}
