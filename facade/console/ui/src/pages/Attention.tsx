import { useState } from 'react';
import type { Issue } from '../app/issues';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { displayName } from '../lib/queuekind';
import { useGroupNames } from '../parts/groupname';
import { Bell, Flow, HealthMark, Holder, Reason, remedy, TargetError } from '../parts/health';
import { Ago, To, Visible } from '../parts/text';
import { Button, StatusIndicator } from '../plain';
import type { Concern } from './overview';

const pageSize = 20;

/** Attention is the overview's table of groups that need attention. */
export function Attention({ concerns }: { concerns: Concern[] }) {
  const t = useT();
  const [limit, setLimit] = useState(pageSize);
  return (
    <>
      <table className="concerns" aria-label={t('overview.attention')}>
        <thead>
          <tr>
            <th scope="col">{t('queues.state')}</th>
            <th scope="col">{t('overview.where')}</th>
            <th scope="col">{t('overview.problem')}</th>
            <th scope="col">{t('queues.backlog')}</th>
            <th scope="col">{t('queues.oldest')}</th>
            <th scope="col">{t('overview.since')}</th>
            <th scope="col"><span className="quiet">{t('alarms.actions')}</span></th>
          </tr>
        </thead>
        <tbody>{concerns.slice(0, limit).map((c) => <ConcernRow key={c.group?.id ?? c.queue.id} {...c} />)}</tbody>
      </table>
      {concerns.length > limit && <Button onClick={() => setLimit(limit + pageSize)}>{t('action.more')}</Button>}
    </>
  );
}

/** Issues lists the problems that belong to no group. */
export function Issues({ issues }: { issues: Issue[] }) {
  const t = useT();
  const [limit, setLimit] = useState(pageSize);
  return (
    <>
      <ul className="issues" aria-label={t('overview.issues')}>
        {issues.slice(0, limit).map(({ id, level, text, path, page }) => (
          <li key={id}><StatusIndicator type={level}><Visible text={text} /></StatusIndicator> <To path={path} label={`${t(page)}: ${text}`}>{t(page)}</To></li>
        ))}
      </ul>
      {issues.length > limit && <Button onClick={() => setLimit(limit + pageSize)}>{t('action.more')}</Button>}
    </>
  );
}

function ConcernRow({ queue, group, alarms }: Concern) {
  const t = useT();
  const f = useFormat();
  const name = useGroupNames(queue.id, group ? [group] : []);
  const troubled = group?.needs_attention ? group : undefined;
  const { path, label } = troubled ? remedy(troubled) : ({ path: `/queues/${queue.id}?tab=alarms`, label: 'remedy.alarms' } as const);
  return (
    <tr>
      <td>{troubled ? <HealthMark health={troubled.health} alarms={alarms} /> : <span className="health"><Bell alarms={alarms} /> {t('health.alarm')}</span>}</td>
      <th scope="row">{displayName(queue)}{group && ` / ${name(group)}`}</th>
      <td className="concern-reason">{troubled ? <><Reason queue={queue} group={troubled} /> {troubled.health_reason === 'target_failing' ? <TargetError group={troubled} /> : <div><Flow group={troubled} /></div>}<Holder group={troubled} /></> : alarms.join(', ')}</td>
      <td data-label={t('queues.backlog')}>{f.count(group?.available_messages)}</td>
      <td data-label={t('queues.oldest')}>{f.duration(group?.oldest)}</td>
      <td data-label={t('overview.since')}>{troubled?.health_since ? <Ago at={troubled.health_since} /> : '–'}</td>
      <td><To path={path} label={`${t(label)}: ${displayName(queue)} ${group ? name(group) : ''}`}>{t(label)}</To></td>
    </tr>
  );
}
