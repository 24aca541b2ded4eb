import Alert from '@cloudscape-design/components/alert';
import Box from '@cloudscape-design/components/box';
import Button from '@cloudscape-design/components/button';
import Checkbox from '@cloudscape-design/components/checkbox';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import Table from '@cloudscape-design/components/table';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { applyDefinitions, maxFileSize, type Applied, type Extra } from '../api/definitions';
import { ApiError } from '../api/http';
import { useFlash } from '../app/flash';
import { useProject } from '../app/session';
import { useT, type T } from '../i18n';
import { Dialog } from '../parts/dialog';
import { Failure } from '../parts/states';
import { unpreviewed } from '../parts/wrong';

const actions = ['differs', 'create', 'update', 'unchanged'] as const;
const indicators = { differs: 'warning', create: 'success', update: 'info', unchanged: 'stopped' } as const;

const counts = ({ changes }: Applied) => Object.fromEntries(actions.map((action) => [action, changes.filter((c) => c.action === action).length]));

const lines = (texts: string[]) => [...new Set(texts)].map((text) => <div key={text}>{text}</div>);

// The tables have two columns, so that they fit a phone.
const wrapped = { overflowWrap: 'anywhere' } as const;

const nameCell = (name: string, ...below: (string | undefined)[]) => (
  <div style={wrapped}>
    {name}
    <Box variant="small" display="block">{below.filter(Boolean).join(' · ')}</Box>
  </div>
);

function Preview({ plan }: { plan: Applied }) {
  const t = useT();
  return (
    <Table
      variant="embedded"
      wrapLines
      header={t('definitions.preview', counts(plan))}
      ariaLabels={{ tableLabel: t('definitions.import') }}
      items={actions.flatMap((action) => plan.changes.filter((c) => c.action === action))}
      columnDefinitions={[
        { id: 'name', header: t('definitions.name'), isRowHeader: true, cell: (c) => nameCell(c.name, t('definitions.kind', { kind: c.kind })) },
        {
          id: 'action',
          header: t('definitions.action'),
          cell: (c) => (
            <div style={wrapped}>
              <StatusIndicator type={indicators[c.action]} wrapText={false}>{t(`definitions.${c.action}`)}</StatusIndicator>
              {lines(c.details)}
            </div>
          ),
        },
      ]}
    />
  );
}

const extraIndicators = { delete: 'error', reset: 'warning', keep: 'stopped' } as const;

/** maxKept limits the rows for what pruning keeps, which can be most of a shared project. */
const maxKept = 30;

/** Extras lists what exists but is not in the file. The objects of other files share one line. */
function Extras({ all }: { all: Extra[] }) {
  const t = useT();
  const isForeign = (e: Extra) => Boolean(e.owner) && !e.field;
  const owners = all.filter((e) => e.action === 'keep' && isForeign(e)).map((e) => e.owner);
  const kept = all.filter((e) => e.action === 'keep' && !isForeign(e));
  const summary = [
    ...(kept.length > maxKept ? [t('definitions.moreKept', { count: kept.length - maxKept })] : []),
    ...(owners.length > 0 ? [t('definitions.foreign', { count: owners.length, list: [...new Set(owners)].join(', ') })] : []),
  ];
  return (
    <Table
      variant="embedded"
      wrapLines
      header={t('definitions.extra', { count: all.length })}
      footer={summary.length > 0 && <div style={wrapped}>{lines(summary)}</div>}
      ariaLabels={{ tableLabel: t('definitions.extra', { count: all.length }) }}
      items={[...all.filter((e) => e.action !== 'keep'), ...kept.slice(0, maxKept)]}
      columnDefinitions={[
        { id: 'name', header: t('definitions.name'), isRowHeader: true, cell: (e) => nameCell(e.name, t('definitions.kind', { kind: e.kind }), e.field, e.value) },
        {
          id: 'action',
          header: t('definitions.ifPruned'),
          cell: (e) => (
            <>
              <StatusIndicator type={extraIndicators[e.action]} wrapText={false}>{t(`definitions.${e.action}`)}</StatusIndicator>
              <div>{e.messages > 0 ? t('definitions.loses', { count: e.messages }) : e.reason}</div>
            </>
          ),
        },
      ]}
    />
  );
}

/** maxNamed limits the names in the result of a prune. */
const maxNamed = 10;

/** pruned describes what a prune has removed. */
function pruned(t: T, { extra = [] }: Applied): string[] {
  return (['delete', 'reset'] as const).flatMap((action) => {
    const names = extra.filter((e) => e.action === action).map((e) => (e.field ? `${e.name} (${e.field})` : e.name));
    const list = [...names.slice(0, maxNamed), ...(names.length > maxNamed ? ['…'] : [])].join(', ');
    return names.length > 0 ? [t(`definitions.pruned.${action}`, { count: names.length, list })] : [];
  });
}

/** ImportDefinitions previews a definitions file with a dry run, and then applies it. */
export function ImportDefinitions({ onClose }: { onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const [remaining, setRemaining] = useState(0);
  const [choices, setChoices] = useState(0);
  const [deleteMessages, setDeleteMessages] = useState(false);
  const [adopting, setAdopting] = useState(false);
  const [owner, setOwner] = useState('');
  const [rejected, setRejected] = useState(false);
  const preview = useMutation({
    mutationFn: async ({ chosen, prune, adopt }: { chosen: Blob; prune: boolean; adopt: string | undefined }) => {
      if (chosen.size > maxFileSize) throw new ApiError(400, '', t('definitions.large'), '');
      // A copy, so that the previewed bytes are applied even if the file changes.
      const copy = new Blob([await chosen.arrayBuffer()], { type: 'application/yaml' });
      return { file: copy, plan: await applyDefinitions(project, copy, { dryRun: true, prune: prune ? 'plan' : undefined, adopt }) };
    },
  });
  const { data, error } = preview;
  const adoption = (on: boolean) => (on ? owner.trim() || 'none' : undefined);
  const file = data?.file ?? preview.variables?.chosen;
  const choose = (chosen: Blob | undefined, prune = false, adopt = adopting) => {
    setChoices(choices + 1);
    setDeleteMessages(false);
    setRejected(false);
    if (chosen) preview.mutate({ chosen, prune, adopt: adoption(adopt) });
    else preview.reset();
  };
  const extra = data?.plan.extra ?? [];
  const removals = { objects: extra.filter((e) => e.action === 'delete').length, fields: extra.filter((e) => e.action === 'reset').length };
  const prune = data?.plan.prune;
  const holders = prune ? extra.filter((e) => e.messages > 0).length : 0;
  const stale = preview.variables?.adopt !== adoption(adopting);
  const blocked = !file ? t('definitions.nofile') : stale ? t('definitions.stale') : rejected ? t('definitions.outdated') : unpreviewed(t, { data, error }) || (holders > 0 && !deleteMessages && t('definitions.unconfirmed'));
  const run = async () => {
    try {
      const result = await applyDefinitions(project, data!.file, { prune, deleteMessages, adopt: adoption(adopting), onProgress: setRemaining });
      const total = counts(result);
      flash({ type: total['differs'] || result.warnings.length > 0 ? 'warning' : 'success', content: lines([t('definitions.applied', total), ...(prune ? pruned(t, result) : []), ...result.warnings]) });
    } catch (err) {
      setRejected(err instanceof ApiError && err.status === 400);
      throw err;
    } finally {
      setRemaining(0);
      await client.invalidateQueries();
    }
  };
  return (
    <Dialog title={t('definitions.import')} act={t('definitions.apply')} size="large" blocked={blocked} subject={choices} run={run} onClose={onClose}>
      <FormField label={t('definitions.file')} constraintText={t('definitions.hint')}>
        <input
          type="file"
          accept=".json,.yaml,.yml"
          aria-label={t('definitions.file')}
          onClick={(e) => {
            e.currentTarget.value = ''; // otherwise choosing the corrected file is not a change
            choose(undefined);
          }}
          onChange={(e) => choose(e.target.files?.[0])}
        />
      </FormField>
      <Checkbox checked={adopting} description={t('definitions.adopthint')} onChange={(e) => (setAdopting(e.detail.checked), choose(file, false, e.detail.checked))}>{t('definitions.adopt')}</Checkbox>
      {adopting && (
        <FormField label={t('definitions.owner')} constraintText={t('definitions.ownerhint')} secondaryControl={file && stale && <Button formAction="none" onClick={() => choose(file)}>{t('definitions.revalidate')}</Button>}>
          <Input value={owner} spellcheck={false} autoComplete={false} onChange={(e) => setOwner(e.detail.value)} />
        </FormField>
      )}
      {preview.isPending && <StatusIndicator type="loading">{t('definitions.validating')}</StatusIndicator>}
      {remaining > 0 && <StatusIndicator type="loading">{t('definitions.remaining', { remaining })}</StatusIndicator>}
      {error instanceof ApiError && error.status === 400 ? (
        <Alert type="error" header={t('definitions.invalid')}>{lines(error.message.replace('invalid definitions:\n', '').split('\n'))}</Alert>
      ) : (
        error && <Failure error={error} />
      )}
      {data && data.plan.warnings.length > 0 && <Alert type="warning">{lines(data.plan.warnings)}</Alert>}
      {extra.length > 0 && <Extras all={extra} />}
      {data && removals.objects + removals.fields > 0 && (
        <Checkbox checked={!!prune} onChange={(e) => choose(data.file, e.detail.checked)}>{t('definitions.prune', removals)}</Checkbox>
      )}
      {holders > 0 && <Checkbox checked={deleteMessages} onChange={(e) => setDeleteMessages(e.detail.checked)}>{t('definitions.deleteMessages', { count: holders })}</Checkbox>}
      {data && <Preview plan={data.plan} />}
      {file && !stale && <Button formAction="none" iconName="refresh" loading={preview.isPending} onClick={() => choose(file, preview.variables?.prune)}>{t('definitions.refresh')}</Button>}
    </Dialog>
  );
}
