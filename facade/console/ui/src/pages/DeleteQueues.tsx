import Box from '@cloudscape-design/components/box';
import SpaceBetween from '@cloudscape-design/components/space-between';
import StatusIndicator from '@cloudscape-design/components/status-indicator';
import { useQueries, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { ApiError, json } from '../api/http';
import { countContents, countGroupContents } from '../api/queries';
import type { DeletedQueues, Purged, Queue } from '../api/types';
import { useFlash } from '../app/flash';
import { useProject } from '../app/session';
import { sentence } from '../app/words';
import { useT } from '../i18n';
import { displayName, isDeadLetterQueue, isTopic } from '../lib/queuekind';
import { Dialog } from '../parts/dialog';

const atOnce = 100;

/** DeleteQueues deletes one queue or many, and says of each what became of it. */
export function DeleteQueues({ queues, onClose, onDeleted }: { queues: Queue[]; onClose: () => void; onDeleted?: () => void }) {
  const t = useT();
  const flash = useFlash();
  const client = useQueryClient();
  const project = useProject();
  const [results, setResults] = useState<Map<string, ApiError | null>>(new Map());
  const left = queues.filter((queue) => results.get(queue.id) !== null);
  const word = queues.length === 1 ? displayName(queues[0]!) : t('delete.word');
  const topic = queues.length === 1 && isTopic(queues[0]!);
  const contents = useQuery(countContents(project, queues.length === 1 ? queues[0]!.id : undefined));
  const groupsOf = (queue: Queue) => contents.data?.groups.filter((g) => g.queue_id === queue.id) ?? [];
  // The report does not tell redriven messages from the rest of a backlog.
  const occupied = queues.filter((queue) => groupsOf(queue).some((g) => g.available_messages + g.dead_letters > 0));
  const details = useQueries({ queries: occupied.map((queue) => countGroupContents(project, queue.id)) });
  // The stored messages of a dead-letter queue are dead letters too, which only a dry run counts exactly.
  const filled = queues.filter((queue) => !isTopic(queue) && contents.data?.queues.some((q) => q.id === queue.id && q.messages > 0));
  const letters = useQueries({
    queries: filled.map((queue) => {
      const request = { method: 'POST', path: `/queues/${queue.id}/purge`, body: JSON.stringify({ source: 'dead_letters', dry_run: true }) } as const;
      return { queryKey: ['dry', project, request], queryFn: ({ signal }: { signal: AbortSignal }) => json<Purged>(project, request, { signal }) };
    }),
  });
  const counting = contents.isPending || [...details, ...letters].some((d) => d.isPending);
  const describe = (queue: Queue) => {
    const counts = contents.data?.queues.find((q) => q.id === queue.id);
    const groups = groupsOf(queue).length;
    const held = occupied.includes(queue) ? details[occupied.indexOf(queue)]?.data?.groups : [];
    const stored = letters[filled.indexOf(queue)];
    if (!counts || !held || (stored && !stored.data) || groups < queue.group_count) return t(counting ? 'redrive.counting' : 'delete.unknown');
    const redriven = held.reduce((n, g) => n + (g.outcomes?.redriven.backlog ?? 0), 0);
    const dead = held.reduce((n, g) => n + (g.available_deadletters ?? 0), 0);
    const ofOthers = stored?.data?.of_other_queues ?? 0;
    const row = t('delete.row', { messages: counts.messages, redriven, delayed: counts.scheduled_messages, dead: dead + ofOthers, groups });
    return ofOthers > 0 ? `${row} (${t('delete.storeddead', { n: ofOthers })})` : row;
  };

  const run = async () => {
    const found = new Map(results);
    for (let i = 0; i < left.length; i += atOnce) {
      const part = left.slice(i, i + atOnce);
      const answer = await json<DeletedQueues>(project, { method: 'POST', path: '/queues/delete', body: JSON.stringify({ queues: part.map((queue) => queue.id) }) });
      for (const q of answer.queues) found.set(q.id, q.deleted ? null : new ApiError(400, q.error_code ?? '', q.error_msg ?? '', ''));
      setResults(new Map(found));
    }
    await client.invalidateQueries({ queryKey: ['queues'] });
    const done = queues.filter((queue) => found.get(queue.id) === null).length;
    if (done < queues.length) throw new Error(t('delete.some', { done, failed: queues.length - done }));
    flash({ type: 'success', content: topic ? t('topics.deleted', { name: word }) : t('delete.done', { n: done }) });
    onDeleted?.();
  };
  return (
    <Dialog
      title={topic ? t('topics.delete') : t('delete.title', { n: queues.length })}
      act={results.size > 0 ? t('delete.retry') : t('action.delete')}
      word={word}
      blocked={counting && t('wrong.waiting')}
      code={{ request: { method: 'POST', path: '/queues/delete', body: JSON.stringify({ queues: left.slice(0, atOnce).map((queue) => queue.id) }) } }}
      run={run}
      onClose={onClose}
    >
      <Box>{t('delete.text')}</Box>
      <div className="scroll names" tabIndex={0} role="region" aria-label={t('delete.title', { n: queues.length })}>
        <SpaceBetween size="xs">
          {queues.map((queue) => {
            const result = results.get(queue.id);
            return (
              <div key={queue.id}>
                <Box variant="strong">{displayName(queue)}</Box>{' '}
                <Box variant="span" color="text-body-secondary">{describe(queue)}</Box>{' '}
                {isDeadLetterQueue(queue) && <div><StatusIndicator type="warning">{t('sqs.sources')} {queue.dead_letter_sources?.map(displayName).join(', ')}</StatusIndicator></div>}
                {result === null && <StatusIndicator type="success">{t('delete.deleted')}</StatusIndicator>}
                {result && <StatusIndicator type="error">{sentence(t, result)}</StatusIndicator>}
              </div>
            );
          })}
        </SpaceBetween>
      </div>
    </Dialog>
  );
}
