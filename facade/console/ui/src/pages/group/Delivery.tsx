// A consumer group's delivery policy: pause, rate limit and backoff.
import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useState } from 'react';
import type { Group } from '../../api/types';
import { useFlash } from '../../app/flash';
import { sentence, useFormat } from '../../app/words';
import { useT, type Key } from '../../i18n';
import { isValid, policyChange, policyForm, rangeOf, type PolicyForm } from '../../lib/delivery';
import { isPaused } from '../../lib/subscription';
import { Dialog } from '../../parts/dialog';
import { NumberField } from '../../parts/numberfield';
import { useOnly } from '../../parts/states';
import { marked } from '../../parts/wrong';
import { changeRequest, useGroupRequest, type GroupDialogProps, type GroupProps } from './change';

/** usePause returns the action that pauses or resumes a group. */
export function usePause(props: GroupProps): () => Promise<void> {
  const t = useT();
  const flash = useFlash();
  const send = useGroupRequest();
  const { name } = props.group;
  const paused = isPaused(props.group);
  return () =>
    send(changeRequest(props, { delivery: { paused: !paused } })).then(
      () => flash({ type: 'success', content: t(paused ? 'delivery.resumed' : 'delivery.paused', { name }) }),
      (err: unknown) => flash({ type: 'error', content: sentence(t, err) }),
    );
}

/** useLimits returns the limits that apply. Several settings control those of an HTTP target, so each names its source. */
function useLimits({ delivery, target }: Group) {
  const t = useT();
  const f = useFormat();
  const effective = target?.effective;
  const rate = effective ? effective.rate.value : delivery?.rate;
  const inFlight = effective ? effective.max_in_flight.value : delivery?.max_in_flight;
  const retry = effective?.retry ?? delivery?.retry;
  const limit = (label: Key, value: string, source?: NonNullable<typeof effective>['rate']['source']) => ({ label: t(label), value: <>{value}{source && <div className="muted">{t(`source.${source}`)}</div>}</> });
  return [
    limit('delivery.rate', rate ? t('delivery.persecond', { rate }) : t('delivery.nolimit'), effective?.rate.source),
    limit('delivery.maxInFlight', inFlight ? f.count(inFlight) : t('delivery.nolimit'), effective?.max_in_flight.source),
    limit('delivery.retry', retry ? t('delivery.between', { from: f.duration(retry.min_seconds), to: f.duration(retry.max_seconds) }) : t(target ? 'delivery.default' : 'state.none'), effective?.retry.source),
    ...(effective ? [limit('http.max_attempts', f.count(effective.max_attempts.value), effective.max_attempts.source)] : []),
  ];
}

export function Delivery(props: GroupProps) {
  const t = useT();
  const only = useOnly();
  const [editing, setEditing] = useState(false);
  const pause = usePause(props);
  const { group } = props;
  const limits = useLimits(group);
  const actions = (
    <SpaceBetween direction="horizontal" size="xs">
      <Button {...only('manage')} onClick={() => void pause()}>{t(isPaused(group) ? 'delivery.resume' : 'delivery.pause')}</Button>
      <Button {...only('manage')} onClick={() => setEditing(true)}>{t('delivery.edit')}</Button>
    </SpaceBetween>
  );
  return (
    <Container fitHeight header={<Header actions={actions} description={isPaused(group) && t('delivery.retention')}>{t('delivery.title')}</Header>}>
      <KeyValuePairs columns={2} minColumnWidth={130} items={limits} />
      {editing && <EditDelivery {...props} onClose={() => setEditing(false)} />}
    </Container>
  );
}

export function EditDelivery(props: GroupDialogProps) {
  const t = useT();
  const send = useGroupRequest();
  const [before] = useState(() => policyForm(props.group.delivery));
  const [form, setForm] = useState(before);
  const delivery = policyChange(before, form);
  const request = changeRequest(props, { delivery });
  const valid = (Object.keys(form) as (keyof PolicyForm)[]).every((name) => isValid(form, name));
  const field = (name: keyof PolicyForm, label: string, hint: string) => {
    const [from, to] = rangeOf(form, name);
    const error = isValid(form, name) ? '' : t(name === 'rate' ? 'wrong.decimal' : 'wrong.number', { from, to });
    return <NumberField label={label} hint={hint} error={error} value={form[name]} onChange={(value) => setForm({ ...form, [name]: value })} />;
  };
  return (
    <Dialog title={`${t('delivery.title')} – ${props.group.name}`} act={t('action.save')} blocked={marked(t, !valid) || (Object.keys(delivery).length === 0 && t('wrong.unchanged'))} code={{ request }} run={() => send(request)} onClose={props.onClose}>
      <span className="muted">{t(props.group.target?.host ? 'delivery.targetlead' : 'delivery.lead')}</span>
      {field('rate', t('redrive.rate'), t('delivery.ratehint'))}
      {field('maxInFlight', t('delivery.maxInFlight'), t('delivery.inflighthint'))}
      {field('retryMin', t('delivery.retryMin'), t('delivery.retryminhint'))}
      {field('retryMax', t('delivery.retryMax'), t('delivery.retrymaxhint'))}
    </Dialog>
  );
}
