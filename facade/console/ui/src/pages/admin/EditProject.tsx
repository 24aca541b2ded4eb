import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { json } from '../../api/http';
import type { Project } from '../../api/types';
import { useT, type Key } from '../../i18n';
import { randomID } from '../../lib/browser';
import { Dialog } from '../../parts/dialog';
import { NumberField } from '../../parts/numberfield';
import { marked, wrongDecimal, wrongNumber } from '../../parts/wrong';

type Limit = keyof Project['limits'];

const gib = 1024 ** 3;
const mostGiB = 8_000_000; // its bytes are still an exact number
const longestName = 64;
const mostRequests = 1_000_000;
const mostKiB = 1_000_000_000;
const units: Partial<Record<Limit, number>> = { stored_bytes: gib, bytes_per_second: 1024 };

const isRate = (limit: Limit) => limit === 'requests_per_second' || limit === 'bytes_per_second';

/** The ranges of ProjectLimits in the API. */
const counts: [Limit, Key, from: number, to: number][] = [
  ['queues', 'projects.queues', 0, 5000],
  ['groups_per_queue', 'projects.groups', 1, 100],
  ['topics', 'nav.topics', 0, 5000],
  ['subscriptions_per_topic', 'projects.subscriptions', 0, 200],
  ['alarms', 'nav.alarms', 1, 5000],
];

/** EditProject sends only the quotas that were entered, so a new project gets the service's defaults for the others. */
export function EditProject({ project, all, onSaved, onClose }: { project: Project | null; all: Project[]; onSaved?: (project: Project) => void; onClose: () => void }) {
  const t = useT();
  const client = useQueryClient();
  const [name, setName] = useState(project?.name ?? '');
  const [edits, setEdits] = useState<Partial<Record<Limit, string>>>({});
  const [firstKey, setFirstKey] = useState(true);
  // With this key, a retry after a lost response creates no second project.
  const [idempotencyKey] = useState(randomID);
  const unit = (limit: Limit) => units[limit] ?? 1;
  const limits = Object.fromEntries((Object.entries(edits) as [Limit, string][]).filter(([limit, text]) => text !== '' || isRate(limit)).map(([limit, text]) => [limit, Math.round(Number(text) * unit(limit))]));
  const fields = [
    ...counts.map(([limit, label, from, to]) => ({ limit, label, error: edits[limit] ? wrongNumber(t, edits[limit], from, to) : '' })),
    { limit: 'stored_bytes', label: 'projects.gib', error: edits.stored_bytes ? wrongDecimal(t, edits.stored_bytes, 0.001, mostGiB) : '' } as const,
  ];
  const rates = [
    { limit: 'requests_per_second', label: 'rates.sends', error: edits.requests_per_second ? wrongNumber(t, edits.requests_per_second, 0, mostRequests) : '' },
    { limit: 'bytes_per_second', label: 'rates.kib', error: edits.bytes_per_second && edits.bytes_per_second !== '0' ? wrongDecimal(t, edits.bytes_per_second, 1, mostKiB) : '' },
  ] as const;
  const body = { name, limits, first_key: project || !firstKey ? undefined : true };
  const request = { method: project ? 'PATCH' : 'POST', path: `/admin/v1/projects${project ? `/${project.id}` : ''}`, body: JSON.stringify(body) } as const;
  const run = async () => {
    const saved = await json<Project>('', request, { headers: { 'Idempotency-Key': idempotencyKey } });
    await client.invalidateQueries({ queryKey: ['projects'] });
    onSaved?.(saved);
  };
  const current = (limit: Limit) => (project?.limits[limit] === undefined ? '' : String(Number((project.limits[limit] / unit(limit)).toFixed(3))));
  // The API allows a project without a name, which can stay so.
  const unnamed = name.trim() === '' && name !== project?.name;
  const tooLong = name.length > longestName;
  const taken = name !== '' && all.some((p) => p.name === name && p.id !== project?.id);
  return (
    <Dialog title={project ? `${t('projects.change')} ${project.name}` : t('projects.create')} act={t(project ? 'action.save' : 'action.create')} blocked={unnamed ? t('wrong.empty') : marked(t, tooLong, ...[...fields, ...rates].map((f) => f.error))} code={{ request }} run={run} onClose={onClose}>
      <FormField label={t('projects.name')} errorText={tooLong && t('wrong.long', { n: name.length, most: longestName })} warningText={taken && t('projects.nametaken')} stretch><Input value={name} onChange={(e) => setName(e.detail.value)} /></FormField>
      <fieldset className="quotas">
        <legend>{t('usage.quotas')}</legend>
        {fields.map(({ limit, label, error }) => (
          <NumberField key={limit} label={t(label)} error={error} value={edits[limit] ?? current(limit)} placeholder={current(limit) || t('delivery.default')} onChange={(value) => setEdits({ ...edits, [limit]: value })} />
        ))}
      </fieldset>
      <fieldset className="quotas">
        <legend>{t('rates.quotas')}</legend>
        {rates.map(({ limit, label, error }) => (
          <NumberField key={limit} label={t(label)} error={error} value={edits[limit] ?? (project?.limits[limit] ? current(limit) : '')} placeholder={t('rates.none')} onChange={(value) => setEdits({ ...edits, [limit]: value })} />
        ))}
      </fieldset>
      <span className="muted">{t('rates.hint')}</span>
      {!project && <Checkbox checked={firstKey} description={t('projects.firstkeyhint')} onChange={(e) => setFirstKey(e.detail.checked)}>{t('projects.firstkey')}</Checkbox>}
    </Dialog>
  );
}
