import StatusIndicator, { type StatusIndicatorProps } from '@cloudscape-design/components/status-indicator';
import type { GroupHistory, Queue } from '../api/types';
import { useT } from '../i18n';
import { outcomeKey, outcomeWord, type Outcome } from '../lib/outcomes';
import { displayName, isTopic } from '../lib/queuekind';
import { useHealth } from '../live/health';
import { useGroupNames } from './groupname';
import { SettleActions } from './settle';
import { Table } from './table';
import { Time, To, Visible } from './text';

type State = NonNullable<GroupHistory['state']>;

const outcomeIcons: Record<ReturnType<typeof outcomeWord>, StatusIndicatorProps.Type> = {
  delivered: 'success', filtered: 'stopped', dead_lettered: 'error', discarded: 'error', skipped: 'stopped', expired: 'error', cancelled: 'stopped', unknown: 'info',
};

/** The state "acked" does not tell how a message ended. */
const outcomeOf: Partial<Record<State, Outcome>> = { not_selected: 'filtered', dead: 'dead_lettered', skipped: 'skipped', acked: 'unknown' };

/** MessageState shows a message's outcome in a group or, while it is in the backlog, whether it is ready or in flight. */
export function MessageState({ state, outcome, inDeadLetterQueue }: Pick<GroupHistory, 'state' | 'outcome'> & { inDeadLetterQueue?: boolean }) {
  const t = useT();
  const final = outcome === 'pending' ? undefined : (outcome ?? outcomeOf[state ?? 'acked']);
  if (final) return <StatusIndicator type={outcomeIcons[outcomeWord(final)]}>{t(outcomeKey(final, inDeadLetterQueue))}</StatusIndicator>;
  if (state === 'in_flight' || state === 'delivered') return <StatusIndicator type="in-progress">{t('state.in_flight')}</StatusIndicator>;
  return <StatusIndicator type="pending">{t(state === 'waiting' ? 'state.waiting' : 'queues.backlog')}</StatusIndicator>;
}

const isUnsettled = (state?: State) => state === 'waiting' || state === 'in_flight' || state === 'delivered';

/** isPending reports whether a message's history can still change by itself. */
export const isPending = (groups: GroupHistory[] = []) => groups.some((g) => g.outcome === 'pending' || g.redriven?.outcome === 'pending');

function Details({ queue, history: g }: { queue: Queue; history: GroupHistory }) {
  const t = useT();
  const reason = g.dead?.reason || g.last_error;
  return (
    <>
      {g.reason && <div className="cell"><Visible text={g.reason} /></div>}
      {g.failures > 0 && <div>{t('trace.failures', { n: g.failures })}{reason && <> <span className="cell"><Visible text={reason} /></span></>}</div>}
      {g.leased_until && <div>{t('viewer.until')} <Time at={g.leased_until} /></div>}
      {g.outcome === 'discarded' && <div className="muted">{t('outcomes.noqueue')}</div>}
      {g.outcome === 'settled' && <div className="muted">{t('trace.unrecorded')}</div>}
      {g.dead_letter_sequence !== undefined && <div><To path={`/queues/${queue.id}?tab=dead&group=${g.group_id}&at=${g.dead_letter_sequence}`}>{t('dead.title', { n: g.dead_letter_sequence })}</To></div>}
      {[g.copy, g.dead_letter_copy].map((copy) => copy && (
        <div key={copy.queue_id}>
          <To path={`/messages/${copy.message_id}?queue=${copy.queue_id}`}>{t(!copy.confirmed ? 'trace.maybe' : copy === g.copy ? 'trace.copy' : 'trace.deadcopy', { queue: displayName({ name: copy.queue_name }) })}</To>
        </div>
      ))}
      {g.redriven && <div>{t('trace.redriven')} <MessageState {...g.redriven} /></div>}
    </>
  );
}

/** OutcomeTable shows what each group did with one message, and links to its copies and dead letters. */
export function OutcomeTable({ queue, sequence, groups }: { queue: Queue; sequence?: number; groups: GroupHistory[] }) {
  const t = useT();
  const named = groups.map((g) => ({ ...g, id: g.group_id }));
  const name = useGroupNames(queue.id, named);
  const holder = useHealth(queue.id).answer.data?.groups.find((g) => g.dead_letter_queue)?.id;
  return (
    <Table
      variant="embedded"
      items={named}
      trackBy="id"
      ariaLabels={{ tableLabel: t('viewer.history') }}
      columnDefinitions={[
        { id: 'name', header: t(isTopic(queue) ? 'topic.subscription' : 'peek.group'), isRowHeader: true, width: '40%', cell: (g) => <To path={`/queues/${queue.id}/groups/${g.id}`}>{name(g)}</To> },
        {
          id: 'outcome', header: t('trace.outcome'), wide: true,
          cell: (g) => (
            <div className="outcome">
              <MessageState state={g.state} outcome={g.outcome} inDeadLetterQueue={g.id === holder} />
              <Details queue={queue} history={g} />
              {sequence !== undefined && isUnsettled(g.state) && <SettleActions queue={queue} group={{ id: g.id, name: name(g) }} sequence={sequence} inline />}
            </div>
          ),
        },
      ]}
      empty={t(isTopic(queue) ? 'subscriptions.none' : 'groups.none')}
    />
  );
}
