import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import { summarize } from '../api/health';
import { showHealth } from '../api/queries';
import { useProject } from '../app/session';
import { useLive } from './live';

export type Answer = Pick<UseQueryResult, 'isSuccess' | 'isPlaceholderData' | 'isFetching' | 'failureCount' | 'dataUpdatedAt'>;

/** How long cached data counts as current while it is being refetched, in milliseconds. */
const maxAge = 30_000;
const pollEvery = 10_000;

function isCurrent(a: Answer): boolean {
  return a.isSuccess && !a.isPlaceholderData && a.failureCount === 0 && !(a.isFetching && Date.now() - a.dataUpdatedAt > maxAge);
}

/** useFresh reports whether all answers succeeded and are being kept up to date. Nothing else may be shown in green. */
export function useFresh(answers: Answer[]): boolean {
  const { paused, since } = useLive();
  return !paused && since === null && answers.every(isCurrent);
}

/** useHealth returns the live states and counts of all queues, or of one. */
export function useHealth(queue?: string) {
  const { paused } = useLive();
  const answer = useQuery(showHealth(useProject(), queue));
  const fresh = useFresh([answer]);
  const { data, dataUpdatedAt, refetch } = answer;
  // refetchInterval would restart with every event and never fire in a busy project.
  useEffect(() => {
    if (paused) return undefined;
    const timer = setInterval(() => document.hidden || void refetch({ cancelRefetch: false }), pollEvery);
    return () => clearInterval(timer);
  }, [paused, refetch]);
  const of = useMemo(() => summarize(data, fresh, dataUpdatedAt), [data, fresh, dataUpdatedAt]);
  return { answer, of };
}
