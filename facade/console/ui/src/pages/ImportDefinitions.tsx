import Alert from '@cloudscape-design/components/alert';
import FormField from '@cloudscape-design/components/form-field';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import Table from '@cloudscape-design/components/table';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { applyDefinitions, maxFileSize, type Applied } from '../api/definitions';
import { ApiError } from '../api/http';
import { useFlash } from '../app/flash';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { Dialog } from '../parts/dialog';
import { Failure } from '../parts/states';

const actions = ['differs', 'create', 'update', 'unchanged'] as const;
const indicators = { differs: 'warning', create: 'success', update: 'info', unchanged: 'stopped' } as const;

const counts = ({ changes }: Applied) => Object.fromEntries(actions.map((action) => [action, changes.filter((c) => c.action === action).length]));

const lines = (texts: string[]) => [...new Set(texts)].map((text) => <div key={text}>{text}</div>);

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
        { id: 'name', header: t('definitions.name'), isRowHeader: true, cell: (c) => c.name },
        { id: 'kind', header: t('definitions.type'), cell: (c) => t('definitions.kind', { kind: c.kind }) },
        { id: 'action', header: t('definitions.action'), cell: (c) => <StatusIndicator type={indicators[c.action]} wrapText={false}>{t(`definitions.${c.action}`)}</StatusIndicator> },
        { id: 'details', header: t('definitions.details'), cell: (c) => lines(c.details) },
      ]}
    />
  );
}

/** ImportDefinitions previews a definitions file with a dry run, and then applies it. */
export function ImportDefinitions({ onClose }: { onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const [remaining, setRemaining] = useState(0);
  const [choices, setChoices] = useState(0);
  const preview = useMutation({
    mutationFn: async (chosen: File) => {
      if (chosen.size > maxFileSize) throw new ApiError(400, '', t('definitions.large'), '');
      // A copy, so that the previewed bytes are applied even if the file changes.
      const file = new Blob([await chosen.arrayBuffer()], { type: 'application/yaml' });
      return { file, plan: await applyDefinitions(project, file, true) };
    },
  });
  const { data, error } = preview;
  const choose = (file: File | undefined) => {
    setChoices(choices + 1);
    if (file) preview.mutate(file);
    else preview.reset();
  };
  const run = async () => {
    try {
      const result = await applyDefinitions(project, data!.file, false, setRemaining);
      const total = counts(result);
      flash({ type: total['differs'] || result.warnings.length > 0 ? 'warning' : 'success', content: lines([t('definitions.applied', total), ...result.warnings]) });
    } finally {
      setRemaining(0);
      await client.invalidateQueries();
    }
  };
  return (
    <Dialog title={t('definitions.import')} act={t('definitions.apply')} size="large" disabled={!data} subject={choices} run={run} onClose={onClose}>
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
      {preview.isPending && <StatusIndicator type="loading">{t('definitions.validating')}</StatusIndicator>}
      {remaining > 0 && <StatusIndicator type="loading">{t('definitions.remaining', { remaining })}</StatusIndicator>}
      {error instanceof ApiError && error.status === 400 ? (
        <Alert type="error" header={t('definitions.invalid')}>{lines(error.message.replace('invalid definitions:\n', '').split('\n'))}</Alert>
      ) : (
        error && <Failure error={error} />
      )}
      {data && data.plan.warnings.length > 0 && <Alert type="warning">{lines(data.plan.warnings)}</Alert>}
      {data && <Preview plan={data.plan} />}
    </Dialog>
  );
}
