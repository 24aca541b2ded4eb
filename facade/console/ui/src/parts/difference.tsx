import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { history } from '../api/messages';
import type { Message } from '../api/types';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { readable } from '../lib/content';
import { diff, type Difference as Part } from '../lib/diff';
import { NumberField } from './numberfield';
import { Failure, Skeleton } from './states';
import { Visible } from './text';
import { wrongNumber } from './wrong';

const signs = { same: ' ', gone: '−', new: '+' };

/** Difference compares the body of a message with that of another of its queue. */
export function Difference({ queue, message }: { queue: string; message: Message }) {
  const t = useT();
  const project = useProject();
  const [text, setText] = useState(String(Math.max(1, message.sequence - 1)));
  const other = Number(text);
  const error = wrongNumber(t, text, 1, Number.MAX_SAFE_INTEGER);
  const valid = !error;
  const found = useQuery({ queryKey: ['message', project, queue, other], queryFn: ({ signal }) => history(project, queue, other, { signal }), enabled: valid, retry: false });
  const parts = useMemo(() => (found.data ? diff(readable(found.data.message.body), readable(message.body)) : []), [found.data, message.body]);
  return (
    <SpaceBetween size="s">
      <NumberField label={t('viewer.compare')} error={error} value={text} onChange={setText} />
      {found.error ? <Failure error={found.error} /> : !found.data ? valid && <Skeleton /> : parts.every((p) => p.kind === 'same') ? t('viewer.same') : (
        <pre className="body diff" tabIndex={0} role="region" aria-label={t('viewer.diff')}>
          {parts.map((p, i) => <Row key={i} part={p} gone={t('viewer.only', { n: other })} added={t('viewer.only', { n: message.sequence })} />)}
        </pre>
      )}
    </SpaceBetween>
  );
}

function Row({ part, gone, added }: { part: Part; gone: string; added: string }) {
  const text = <>{signs[part.kind]} <Visible text={part.text} />{'\n'}</>;
  if (part.kind === 'gone') return <del title={gone}>{text}</del>;
  if (part.kind === 'new') return <ins title={added}>{text}</ins>;
  return <span>{text}</span>;
}
