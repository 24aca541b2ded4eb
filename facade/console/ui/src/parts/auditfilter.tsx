import Button from '@cloudscape-design/components/button';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { listQueues, type AuditFilter } from '../api/queries';
import { useProject } from '../app/session';
import { useFormat } from '../app/words';
import { keysOf, useT } from '../i18n';
import { operationsFor } from '../lib/audit';
import { displayName } from '../lib/queuekind';
import { Choice } from './choice';

const kinds = ['change', 'refusal', 'use'] as const;
const periods = [3600, 86_400, 7 * 86_400, 30 * 86_400];

/** AuditFilterForm applies a selection or a cleared field at once, and a text when it is submitted. */
export function AuditFilterForm({ service, filter, onChange }: { service: boolean; filter: AuditFilter; onChange: (filter: AuditFilter) => void }) {
  const t = useT();
  const f = useFormat();
  const queues = useQuery({ ...listQueues(useProject()), enabled: !service }).data?.queues ?? [];
  const [text, setText] = useState({ action: '', actor: '' });
  const [period, setPeriod] = useState('');
  const apply = (change: AuditFilter, { action, actor } = text) =>
    onChange({ ...filter, action: operationsFor(action.trim(), keysOf('did.').map((key) => [key, t(key)])), actor: actor.replace(`(${t('shared.other')})`, '').trim(), ...change });
  const edit = (next: typeof text, cleared: boolean) => {
    setText(next);
    if (cleared) apply({}, next);
  };
  const choosePeriod = (seconds: string) => {
    setPeriod(seconds);
    apply({ from: seconds && new Date(Date.now() - Number(seconds) * 1000).toISOString() });
  };
  const input = (name: keyof typeof text, placeholder?: string) => (
    <Input type="search" value={text[name]} placeholder={placeholder} clearAriaLabel={t('action.clear')} onChange={(e) => edit({ ...text, [name]: e.detail.value }, e.detail.value === '')} />
  );
  const all = { value: '', label: t('audit.all') };
  return (
    <form className="toolbar audit-filter" onSubmit={(e) => { e.preventDefault(); apply({}); }}>
      <FormField label={t('peek.source')}>
        <Choice value={filter.kind ?? ''} options={[...kinds.map((value) => ({ value, label: t(`audit.kind.${value}`) })), all]} onChange={(kind) => apply({ kind })} />
      </FormField>
      <FormField label={t('chart.range')}>
        <Choice value={period} options={[all, ...periods.map((s) => ({ value: String(s), label: t('audit.last', { time: f.duration(s) }) }))]} onChange={choosePeriod} />
      </FormField>
      {!service && (
        <FormField label={t('audit.queue')}>
          <Choice value={filter.queue ?? ''} options={[all, ...queues.map((q) => ({ value: q.id, label: displayName(q) }))]} onChange={(queue) => apply({ queue })} />
        </FormField>
      )}
      <div data-filter><FormField label={t('audit.what')}>{input('action', t('did.createQueue'))}</FormField></div>
      <FormField label={t('audit.actor')}>{input('actor')}</FormField>
      <Button iconName="filter">{t('action.apply')}</Button>
    </form>
  );
}
