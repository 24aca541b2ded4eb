import Alert from '@cloudscape-design/components/alert';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { json } from '../../api/http';
import type { SharingResult } from '../../api/types';
import { useFlash } from '../../app/flash';
import { useProject } from '../../app/session';
import { useT, type T } from '../../i18n';
import { displayName } from '../../lib/queuekind';
import { Dialog } from '../../parts/dialog';
import { Failure } from '../../parts/states';
import { Visible } from '../../parts/text';
import { unpreviewed } from '../../parts/wrong';
import type { TabProps } from './tabprops';

const lines = (texts: string[]) => texts.map((text) => <div key={text} className="breakable"><Visible text={text} /></div>);

/** cautions returns the service's warnings, after the statements that still grant access. */
const cautions = (t: T, { remaining_statements: kept, warnings }: SharingResult) => [...(kept.length > 0 ? [t('unshare.remaining', { n: kept.length, list: kept.join(', ') })] : []), ...warnings];

/** Unshare ends an account's access. It deletes only the subscriptions that its dry run has shown. */
export function Unshare({ queue, account, onClose }: TabProps & { account: string; onClose: () => void }) {
  const t = useT();
  const project = useProject();
  const client = useQueryClient();
  const flash = useFlash();
  const requestWith = (fields: object) => ({ method: 'POST', path: `/queues/${queue.id}/unshare`, body: JSON.stringify({ account, ...fields }) }) as const;
  const dry = useQuery({
    queryKey: ['dry', project, 'unshare', queue.id, account],
    queryFn: ({ signal }) => json<SharingResult>(project, requestWith({ dry_run: true }), { signal }),
  });
  const { subscriptions = [], statements = [] } = dry.data ?? {};
  const request = requestWith(subscriptions.length > 0 ? { delete_subscriptions: subscriptions.map((s) => s.id) } : {});
  const run = async () => {
    const result = await json<SharingResult>(project, request);
    const left = [...result.subscriptions.filter((s) => !s.deleted).map((s) => t('unshare.kept', { name: s.name })), ...cautions(t, result)];
    flash({ type: left.length > 0 ? 'warning' : 'success', content: lines([t(result.remaining_statements.length > 0 ? 'unshare.partly' : 'unshare.done', { account }), ...left]) });
    await Promise.all(['queue', 'groups', 'shared'].map((name) => client.invalidateQueries({ queryKey: [name] })));
  };
  const name = displayName(queue);
  const warnings = dry.data ? cautions(t, dry.data) : [];
  const blocked = unpreviewed(t, dry) || (statements.length + subscriptions.length === 0 && t('unshare.nothing'));
  return (
    <Dialog title={`${t('unshare.title')} – ${name}`} act={t('action.remove')} word={subscriptions.length > 0 ? name : undefined} blocked={blocked} code={{ request }} run={run} onClose={onClose}>
      {dry.error && <Failure error={dry.error} retry={() => void dry.refetch()} />}
      {statements.length > 0 && <span>{t('unshare.text', { account, n: statements.length })}</span>}
      {subscriptions.length > 0 && <Alert type="warning">{lines(subscriptions.map((s) => t('unshare.subscription', { name: s.name, n: s.messages })))}</Alert>}
      {warnings.length > 0 && <Alert type="warning">{lines(warnings)}</Alert>}
    </Dialog>
  );
}
