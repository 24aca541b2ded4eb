import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import ProgressBar from '@cloudscape-design/components/progress-bar';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import { json } from '../api/http';
import { listGroups, listJobs, listQueues } from '../api/queries';
import type { Job } from '../api/types';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT, type Key } from '../i18n';
import { displayName } from '../lib/queuekind';
import { useLive } from '../live/live';
import { useOnly } from './states';

const recent = 10 * 60_000;

/** Those that somebody has closed, until the page is loaded anew. */
const closed = new Set<string>();

/** Jobs shows the redrives that run, and those that ended a short while ago. */
export function Jobs({ queue }: { queue?: string }) {
  const t = useT();
  const f = useFormat();
  const live = useLive();
  const client = useQueryClient();
  const { project } = useWho();
  const only = useOnly();
  const jobs = useQuery({ ...listJobs(project.id, queue), refetchInterval: (q) => (q.state.data?.jobs.some((j) => j.state === 'running') ? live.every(1000) : false) });
  const shown = (jobs.data?.jobs ?? []).filter((j) => j.state === 'running' || (!closed.has(j.id ?? '') && Date.now() - new Date(j.updated).getTime() < recent)).slice(0, 3);
  const [, renew] = useState(0);
  const moved = shown.map((j) => j.state + j.moved).join();
  const before = useRef(moved);
  useEffect(() => {
    if (before.current === moved) return;
    before.current = moved;
    void client.invalidateQueries({ queryKey: ['groups'] });
    void client.invalidateQueries({ queryKey: ['peek'] });
  }, [moved, client]);
  if (shown.length === 0) return null;
  const cancel = async (j: Job) => {
    await json(project.id, { method: 'POST', path: `/jobs/${j.id}/cancel` }).catch(() => undefined);
    await jobs.refetch();
  };
  return (
    <Container>
      <SpaceBetween size="m">
        {shown.map((j) => {
          const done = j.moved + j.skipped + j.failed;
          const target = t(`job.${j.target}` as Key);
          const counts = t('job.progress', { moved: f.count(j.moved), skipped: f.count(j.skipped), failed: f.count(j.failed), total: f.count(j.total) });
          return (
            <div key={j.id ?? j.created} className="job">
              <ProgressBar
                label={t(`job.${j.state}`, { target })}
                value={j.state === 'done' ? 100 : j.total === 0 ? 0 : Math.floor((done / j.total) * 100)}
                description={<Where job={j} />}
                {...(j.state === 'running' ? { additionalInfo: counts } : {})}
                status={j.state === 'running' ? 'in-progress' : j.state === 'done' ? 'success' : 'error'}
                {...(j.state === 'running' ? {} : { resultText: [j.problem, counts].filter(Boolean).join(' – ') })}
              />
              {j.state !== 'running' && <Button variant="icon" iconName="close" ariaLabel={t('job.close')} onClick={() => (closed.add(j.id ?? ''), renew((n) => n + 1))} />}
              {j.state === 'running' && <Button {...only('manage')} onClick={() => void cancel(j)}>{t('job.cancel')}</Button>}
            </div>
          );
        })}
      </SpaceBetween>
    </Container>
  );
}

/** Where names the queue and the group of a redrive, and when it began. */
function Where({ job }: { job: Job }) {
  const t = useT();
  const f = useFormat();
  const { project } = useWho();
  const queues = useQuery(listQueues(project.id));
  const queue = queues.data?.queues.find((q) => q.id === job.queue_id);
  const groups = useQuery({ ...listGroups(project.id, job.queue_id), enabled: queue !== undefined });
  if (queues.data && !queue) return t('job.gone', { at: f.time(job.created) });
  return t('job.when', { queue: queue ? displayName(queue) : '…', group: groups.data?.groups.find((g) => g.id === job.group_id)?.name ?? '…', at: f.time(job.created) });
}
