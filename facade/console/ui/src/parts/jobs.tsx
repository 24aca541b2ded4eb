import Button from '@cloudscape-design/components/button';
import Container from '@cloudscape-design/components/container';
import ProgressBar from '@cloudscape-design/components/progress-bar';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import { json } from '../api/http';
import { listJobs, listQueues, showHealth } from '../api/queries';
import type { Job } from '../api/types';
import { useProjectQuery } from '../app/projectquery';
import { useWho } from '../app/session';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { useGroupNames } from './groupname';
import { useQueueName } from './queuename';
import { useOnly } from './states';

const recent = 10 * 60_000;

/** Those that somebody has closed, until the page is loaded anew. */
const closed = new Set<string>();

/** Jobs shows the redrives that run, and those that ended a short while ago. */
export function Jobs({ queue }: { queue?: string }) {
  const t = useT();
  const live = useLive();
  const client = useQueryClient();
  const { project } = useWho();
  const only = useOnly();
  const jobs = useProjectQuery({ ...listJobs(project.id, queue), refetchInterval: (q) => (q.state.data?.jobs.some((j) => j.state === 'running') ? live.every(1000) : false) });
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
        {shown.map((j) => (
          <div key={j.id ?? j.created} className="job">
            <Progress job={j} />
            {j.state !== 'running' && <Button variant="icon" iconName="close" ariaLabel={t('job.close')} onClick={() => (closed.add(j.id ?? ''), renew((n) => n + 1))} />}
            {j.state === 'running' && <Button {...only('manage')} onClick={() => void cancel(j)}>{t('job.cancel')}</Button>}
          </div>
        ))}
      </SpaceBetween>
    </Container>
  );
}

function Progress({ job }: { job: Job }) {
  const t = useT();
  const f = useFormat();
  const { source, target } = useRoute(job);
  const done = job.moved + job.skipped + job.failed;
  const counts = t('job.progress', { moved: f.count(job.moved), skipped: f.count(job.skipped), failed: f.count(job.failed), total: f.count(job.total) });
  return (
    <ProgressBar
      label={<span className="breakable">{t(`job.${job.state}`, { target })}</span>}
      value={job.state === 'done' ? 100 : job.total === 0 ? 0 : Math.floor((done / job.total) * 100)}
      description={<span className="breakable">{t('job.when', { source, at: f.time(job.created) })}</span>}
      {...(job.state === 'running' ? { additionalInfo: counts } : {})}
      status={job.state === 'running' ? 'in-progress' : job.state === 'done' ? 'success' : 'error'}
      {...(job.state === 'running' ? {} : { resultText: [job.problem, counts].filter(Boolean).join(' – ') })}
    />
  );
}

/** useRoute names the source and the destination of a redrive. The job's queue and group are always the source. */
function useRoute(job: Job): { source: string; target: string } {
  const t = useT();
  const { project } = useWho();
  const queueName = useQueueName();
  const queues = useQuery(listQueues(project.id)).data?.queues;
  const exists = queues?.some((q) => q.id === job.queue_id) ?? false;
  const health = useQuery({ ...showHealth(project.id, job.queue_id), enabled: exists });
  const status = health.data?.groups.find((g) => g.id === job.group_id);
  const groupName = useGroupNames(job.queue_id, status ? [status] : []);
  if (!queues || health.isLoading) return { source: '…', target: '…' };
  const queue = queueName(job.queue_id);
  const group = status ? groupName(status) : '–';
  const other = job.target_queue_id && queueName(job.target_queue_id);
  if (job.target === 'sources' || status?.dead_letter_queue) return { source: queue, target: other || t('job.sources') };
  if (!exists) return { source: queue, target: other || queue };
  return { source: t('job.letters', { queue, group }), target: other || (job.target === 'group' ? t('job.group', { group }) : t('job.queue', { queue })) };
}
