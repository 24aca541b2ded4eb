import { expect, test } from 'vitest';
import { ApiError } from './http';
import type { Location } from './messages';
import { firstLookups, pauses, searchStep, type Lookup, type SearchStep } from './search';
import type { Queue } from './types';

const location = (more: object) => ({ status: 'unknown', groups: [], scanned: 0, ...more }) as Location;

test('a search starts with topics, passes copies and errors, and follows cursors last', async () => {
  const answers: Record<string, Location | ApiError> = {
    deep: location({ next: 'older' }),
    'deep older': location({ status: 'stored', message: { id: 'wanted' } }),
    copy: location({ status: 'stored', message: { id: 'other' } }),
    private: new ApiError(403, '', '', ''),
    down: new ApiError(503, '', '', ''),
    'topic:events': location({}),
  };
  const asked: string[] = [];
  const find = async ({ queue, cursor }: Lookup) => {
    const key = cursor ? `${queue.name} ${cursor}` : queue.name;
    asked.push(key);
    const answer = answers[key]!;
    if (answer instanceof ApiError) throw answer;
    return answer;
  };
  const queues = ['deep', 'copy', 'private', 'down', 'topic:events'].map((name) => ({ name, produced_messages: 1 }) as Queue);
  const steps: SearchStep[] = [];
  do steps.push(await searchStep(steps.at(-1)?.remaining ?? firstLookups(queues), find));
  while (!pauses('wanted', steps));
  expect(asked).toEqual(['topic:events', 'deep', 'copy', 'private', 'down', 'deep older']);
  expect(steps.flatMap((s) => s.hits.map((h) => [h.queue.name, h.cursor]))).toEqual([['copy', undefined], ['deep', 'older']]);
  expect(steps.map((s) => [s.denied, s.failures.length])).toEqual([[0, 0], [1, 0], [0, 1]]);
});
