import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import Multiselect from '@cloudscape-design/components/multiselect';
import RadioGroup from '@cloudscape-design/components/radio-group';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json, send } from '../api/http';
import { listKeys, listQueues } from '../api/queries';
import type { AccessKey, AccessKeyWithSecret, NewAccessKey, Role } from '../api/types';
import { PageHeader } from '../app/page';
import { useProject, useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT, type T } from '../i18n';
import { endOfSecret, hasExpired, rotationOverlap, sendsOnly } from '../lib/accesskey';
import { randomID } from '../lib/browser';
import { sharedKind } from '../lib/policy';
import { displayName } from '../lib/queuekind';
import { useLive } from '../live/live';
import { Dialog } from '../parts/dialog';
import { KeySecret } from '../parts/keysecret';
import { NumberField } from '../parts/numberfield';
import { useQueueName } from '../parts/queuename';
import { Empty, Failure, Needs } from '../parts/states';
import { Table } from '../parts/table';
import { Time, Visible } from '../parts/text';
import { marked, wrongDecimal } from '../parts/wrong';

export default function AccessKeys() {
  const t = useT();
  return (
    <Needs permission="manage" inProject header={<PageHeader title={t('nav.keys')} description={t('keys2.lead')} />}>
      <Keys />
    </Needs>
  );
}

function Keys() {
  const t = useT();
  const client = useQueryClient();
  const { project } = useWho();
  const keys = useQuery({ ...listKeys(project.id), refetchInterval: useLive().every(10_000) });
  const queueName = useQueueName();
  const [open, setOpen] = useState<{ what: 'create' | 'extend' | 'rotate' | 'delete'; key?: AccessKey } | null>(null);
  const [secret, setSecret] = useState<AccessKeyWithSecret | null>(null);
  const may = (k: AccessKey) => (k.queues.length > 0 ? k.queues.map((q) => `${queueName(q.queue_id)}: ${q.permissions.map((p) => t(`perm.${p}`)).join(', ')}`).join('; ') : k.roles.join(', '));
  const renew = () => client.invalidateQueries({ queryKey: ['keys'] });
  const path = (k: AccessKey | undefined) => `/access-keys/${k?.id}`;
  return (
    <>
      {keys.error && <Failure error={keys.error} retry={() => void keys.refetch()} />}
      <Table
        items={keys.data?.access_keys ?? []}
        trackBy="id"
        loading={keys.isPending}
        enableKeyboardNavigation
        ariaLabels={{ tableLabel: t('nav.keys') }}
        pageHeader={<PageHeader title={t('nav.keys')} description={t('keys2.lead')} counter={keys.data ? `(${keys.data.total})` : ''} actions={<Button variant="primary" onClick={() => setOpen({ what: 'create' })}>{t('keys2.create')}</Button>} />}
        columnDefinitions={[
          { id: 'id', header: t('keys2.id'), isRowHeader: true, minWidth: 200, cell: (k) => <><span className="cell">{k.id}</span>{k.description && <Box color="text-body-secondary"><Visible text={k.description} /></Box>}</> },
          { id: 'may', header: t('keys2.may'), minWidth: 160, cell: (k) => <><span className="breakable">{may(k)}</span>{k.basic_auth && <Box color="text-body-secondary">{t('keys2.basic')}</Box>}</> },
          { id: 'created', header: t('keys2.created'), minWidth: 170, cell: (k) => (k.deletable ? <><Time at={k.created_at} /> <Box color="text-body-secondary">{t('keys2.by', { name: k.created_by })}</Box></> : t('keys2.fixed')) },
          { id: 'used', header: t('keys2.used'), minWidth: 150, cell: (k) => <Time at={k.last_used_at} /> },
          { id: 'expires', header: t('keys2.expires'), minWidth: 150, cell: (k) => (k.expires_at ? <>{hasExpired(k, keys.dataUpdatedAt) && <div><StatusIndicator type="error">{t('keys2.expired')}</StatusIndicator></div>}<Time at={k.expires_at} /></> : t('keys2.never')) },
          {
            id: 'actions', header: t('alarms.actions'), minWidth: 190,
            cell: (k) => k.deletable && (
              <SpaceBetween direction="horizontal" size="m">
                {k.expires_at && <Button variant="inline-link" ariaLabel={`${t('keys2.extend')} ${k.id}`} onClick={() => setOpen({ what: 'extend', key: k })}>{t('keys2.extend')}</Button>}
                <Button variant="inline-link" ariaLabel={`${t('keys2.rotate')} ${k.id}`} onClick={() => setOpen({ what: 'rotate', key: k })}>{t('keys2.rotate')}</Button>
                <Button variant="inline-link" ariaLabel={`${t('action.delete')} ${k.id}`} onClick={() => setOpen({ what: 'delete', key: k })}>{t('action.delete')}</Button>
              </SpaceBetween>
            ),
          },
        ]}
        empty={<Empty title={t('keys2.none')} text={t('keys2.nonetext')}><Button variant="primary" onClick={() => setOpen({ what: 'create' })}>{t('keys2.create')}</Button></Empty>}
      />
      {open?.what === 'create' && <CreateKey onClose={() => setOpen(null)} onCreated={setSecret} />}
      {(open?.what === 'extend' || open?.what === 'rotate') && <RenewKey accessKey={keys.data?.access_keys.find((k) => k.id === open.key!.id) ?? open.key!} rotate={open.what === 'rotate'} onRotated={setSecret} onClose={() => setOpen(null)} />}
      {open?.what === 'delete' && (
        <Dialog
          title={t('keys2.delete')}
          act={t('action.delete')}
          word={open.key!.id}
          code={{ request: { method: 'DELETE', path: path(open.key) } }}
          run={async () => {
            await send(project.id, { method: 'DELETE', path: path(open.key) });
            await renew();
          }}
          onClose={() => setOpen(null)}
        >
          {t('keys2.deletetext')}
        </Dialog>
      )}
      {secret && <KeySecret project={project.id} credential={secret} onClose={() => setSecret(null)} />}
    </>
  );
}

/** useExpiry is the field for a key's lifetime. With a key, the days are added to what remains of that key's. */
function useExpiry(extended?: AccessKey) {
  const t = useT();
  const [days, setDays] = useState('90');
  // It is fixed, so that a retry sends the same date.
  const [start] = useState(() => Math.max(Date.now(), extended?.expires_at ? Date.parse(extended.expires_at) : 0));
  const error = days && wrongDecimal(t, days, 0.001, 3650);
  const at = days && !error ? new Date(start + Number(days) * 86_400_000).toISOString() : null;
  return { at, error, field: <NumberField label={t(extended ? 'keys2.moredays' : 'keys2.days')} hint={t('keys2.dayshint')} error={error} value={days} onChange={setDays} /> };
}

/** RenewKey extends a key or rotates its secret. An expired key is extended after its rotation, which keeps the old secret invalid. */
function RenewKey({ accessKey, rotate, onRotated, onClose }: { accessKey: AccessKey; rotate: boolean; onRotated: (k: AccessKeyWithSecret) => void; onClose: () => void }) {
  const t = useT();
  const f = useFormat();
  const project = useProject();
  const client = useQueryClient();
  const expiry = useExpiry(accessKey);
  const [now] = useState(Date.now);
  const [expired] = useState(() => hasExpired(accessKey, now));
  // With this key, a retry after a lost response does not rotate again, which would end the secret that is in use.
  const [idempotencyKey] = useState(randomID);
  const extend = !rotate || expired;
  const path = `/access-keys/${accessKey.id}`;
  const rotation = { method: 'POST', path: `${path}/rotate`, ...(expired ? { body: JSON.stringify({ overlap_seconds: 0 }) } : {}) } as const;
  const extension = { method: 'PATCH', path, body: JSON.stringify({ expires_at: expiry.at }) } as const;
  const run = async () => {
    const rotated = rotate && (await json<AccessKeyWithSecret>(project, rotation, { headers: { 'Idempotency-Key': idempotencyKey } }));
    if (extend) await json(project, extension);
    if (rotated) onRotated(rotated);
    await client.invalidateQueries({ queryKey: ['keys'] });
  };
  const earlierSecretEnds = accessKey.overlap_ends_at ? endOfSecret(accessKey, Date.parse(accessKey.overlap_ends_at)) : 0;
  const dates = [
    { label: t('keys2.oldexpiry'), value: accessKey.expires_at ? f.moment(accessKey.expires_at) : t('keys2.never') },
    { label: t('keys2.newexpiry'), value: expiry.error ? '–' : expiry.at ? f.moment(expiry.at) : t('keys2.latest') },
  ];
  const act = t(rotate ? 'keys2.rotate' : 'keys2.extend');
  return (
    <Dialog title={`${act} ${accessKey.id}`} act={act} blocked={marked(t, expiry.error)} code={{ request: rotate ? rotation : extension }} run={run} onClose={onClose}>
      {rotate && <span>{expired ? t('keys2.rotateexpired') : t('keys2.rotatetext', { until: f.moment(endOfSecret(accessKey, now + rotationOverlap)) })}</span>}
      {rotate && earlierSecretEnds > now && <Alert type="warning">{t('keys2.rotateagain', { rotated: f.moment(accessKey.rotated_at), until: f.moment(earlierSecretEnds) })}</Alert>}
      {extend && expiry.field}
      {extend && <KeyValuePairs columns={2} items={dates} />}
    </Dialog>
  );
}

const roles = ['viewer', 'producer', 'consumer', 'manager'] as const;
const permissions = ['observe', 'produce', 'consume', 'inspect', 'manage'] as const;
const namePrefix = /^(topic:[\w.-]{0,80}|[\w.-]{1,80})\*$/;
const mostQueues = 50;

const entries = (text: string) => [...new Set(text.split(/[\s,]+/).filter(Boolean))];

/** The permissions that a key can have on a queue or topic of another project. */
const sharedPermissions = { queue: ['observe', 'produce', 'consume'], topic: ['produce'] } as const;

function wrongARNs(t: T, arns: string[], chosen: readonly string[]): string {
  for (const arn of arns) {
    const kind = sharedKind(arn);
    if (!kind) return t('keys2.badarn', { arn });
    const allowed: readonly string[] = sharedPermissions[kind];
    if (chosen.some((p) => !allowed.includes(p))) return t('keys2.arnpermissions', { arn, list: sharedPermissions[kind].map((p) => t(`perm.${p}`)).join(', ') });
  }
  return '';
}

function CreateKey({ onClose, onCreated }: { onClose: () => void; onCreated: (k: AccessKeyWithSecret) => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const queues = useQuery(listQueues(project));
  const [description, setDescription] = useState('');
  const [scope, setScope] = useState('project');
  const [chosenRoles, setRoles] = useState<readonly string[]>(['producer', 'consumer']);
  const [chosenQueues, setQueues] = useState<readonly string[]>([]);
  const [prefixText, setPrefixText] = useState('');
  const [arnText, setARNText] = useState('');
  const [chosen, setChosen] = useState<readonly string[]>(['produce']);
  const expiry = useExpiry();
  const [basicAuth, setBasicAuth] = useState(false);
  // With this key, a retry after a lost answer gets the access key that the first attempt has created.
  const [idempotencyKey] = useState(randomID);
  const [prefixes, arns] = [entries(prefixText), entries(arnText)];
  const badPrefix = prefixes.find((prefix) => !namePrefix.test(prefix));
  const granted = [...chosenQueues, ...prefixes, ...arns];
  const errors = {
    description: description.length > 160 && t('wrong.long', { n: description.length, most: 160 }),
    rights: (scope === 'project' ? chosenRoles : chosen).length === 0 && t('keys2.chooseone'),
    queues: scope === 'queues' && granted.length > mostQueues && t('keys2.toomany', { most: mostQueues }),
    prefixes: scope === 'queues' && badPrefix && t('keys2.badprefix', { prefix: badPrefix }),
    arns: scope === 'queues' && wrongARNs(t, arns, chosen),
    days: expiry.error,
  };
  const blocked = marked(t, ...Object.values(errors)) || (scope === 'queues' && granted.length === 0 && t('keys2.noqueues'));
  const basicAllowed = sendsOnly(scope === 'project' ? chosenRoles : chosen);
  const body: NewAccessKey = {
    ...(description ? { description } : {}),
    ...(scope === 'project' ? { roles: chosenRoles as Role[] } : { queues: granted.map((queue_id) => ({ queue_id, permissions: chosen as (typeof permissions)[number][] })) }),
    ...(expiry.at ? { expires_at: expiry.at } : {}),
    ...(basicAuth && basicAllowed ? { basic_auth: true } : {}),
  };
  const request = { method: 'POST', path: '/access-keys', body: JSON.stringify(body) } as const;
  const option = (value: string, label: string) => ({ value, label });
  const queueOptions = (queues.data?.queues ?? []).map((q) => option(q.id, displayName(q)));
  const permissionOptions = permissions.map((p) => option(p, t(`perm.${p}`)));
  const pick = (options: { value: string; label: string }[], values: readonly string[]) => options.filter((o) => values.includes(o.value));
  const taken = (e: { detail: { selectedOptions: readonly { value?: string }[] } }) => e.detail.selectedOptions.map((o) => o.value ?? '');
  const run = async () => {
    try {
      onCreated(await json<AccessKeyWithSecret>(project, request, { headers: { 'Idempotency-Key': idempotencyKey } }));
    } finally {
      void client.invalidateQueries({ queryKey: ['keys'] });
    }
  };
  return (
    <Dialog title={t('keys2.create')} act={t('action.create')} blocked={blocked} code={{ request }} run={run} onClose={onClose}>
      <FormField label={t('keys2.description')} errorText={errors.description}><Input value={description} onChange={(e) => setDescription(e.detail.value)} /></FormField>
      <FormField label={t('keys2.scope')}>
        <RadioGroup value={scope} onChange={(e) => setScope(e.detail.value)} items={[{ value: 'project', label: t('keys2.everywhere') }, { value: 'queues', label: t('keys2.single') }]} />
      </FormField>
      {scope === 'project' ? (
        <fieldset className="roles">
          <legend>{t('keys2.roles')}</legend>
          {roles.map((r) => <Checkbox key={r} checked={chosenRoles.includes(r)} description={t(`role.${r}`)} onChange={(e) => setRoles(roles.filter((x) => (x === r ? e.detail.checked : chosenRoles.includes(x))))}>{r}</Checkbox>)}
          {errors.rights && <StatusIndicator type="error">{errors.rights}</StatusIndicator>}
        </fieldset>
      ) : (
        <SpaceBetween size="m">
          <FormField label={t('keys2.queues')} errorText={errors.queues}><Multiselect filteringType="auto" selectedOptions={pick(queueOptions, chosenQueues)} options={queueOptions} onChange={(e) => setQueues(taken(e))} /></FormField>
          <FormField label={t('keys2.prefixes')} constraintText={t('keys2.prefixhint')} errorText={errors.prefixes}>
            <Input value={prefixText} placeholder="payments*" spellcheck={false} autoComplete={false} onChange={(e) => setPrefixText(e.detail.value)} />
          </FormField>
          <FormField label={t('keys2.arns')} constraintText={t('keys2.arnhint')} errorText={errors.arns && <span className="breakable">{errors.arns}</span>}>
            <Input value={arnText} placeholder="arn:aws:sqs:local-1:111122223333:orders" spellcheck={false} autoComplete={false} onChange={(e) => setARNText(e.detail.value)} />
          </FormField>
          <FormField label={t('keys2.permissions')} errorText={errors.rights}><Multiselect selectedOptions={pick(permissionOptions, chosen)} options={permissionOptions} onChange={(e) => setChosen(taken(e))} /></FormField>
        </SpaceBetween>
      )}
      {expiry.field}
      <Checkbox checked={basicAuth && basicAllowed} disabled={!basicAllowed} description={t('keys2.basichint')} onChange={(e) => setBasicAuth(e.detail.checked)}>{t('keys2.basic')}</Checkbox>
    </Dialog>
  );
}
