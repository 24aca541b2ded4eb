import type { Project } from '../../api/types';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import type { Column } from '../../parts/table';
import { Num } from '../../parts/text';

/** useTrafficColumns returns the columns with a project's traffic, rate quotas and rejections. Their IDs are orders of the project list. */
export function useTrafficColumns(): Column<Project>[] {
  const t = useT();
  const f = useFormat();
  return [
    {
      id: 'requests',
      header: t('rates.column.requests'),
      cell: ({ traffic, limits: { requests_per_second: quota } }) => (
        <><Num of={traffic?.requests_per_second}>{f.short(traffic?.requests_per_second)}</Num>{quota ? <div className="muted">{t('rates.sendcount', { used: f.short(traffic?.sends_per_second), quota: f.count(quota) })}</div> : null}</>
      ),
    },
    {
      id: 'bytes',
      header: t('rates.column.bytes'),
      cell: ({ traffic, limits: { bytes_per_second: quota } }) => (
        <><Num of={traffic?.sent_bytes_per_second}>{f.bytes(traffic?.sent_bytes_per_second)}</Num>{quota ? <div className="muted">{t('rates.bytequota', { n: f.bytes(quota) })}</div> : null}</>
      ),
    },
    {
      id: 'rejections',
      header: t('rates.column.rejections'),
      cell: ({ traffic }) => <Num of={traffic?.recently_rejected} bad={Boolean(traffic?.rejected_per_second)}>{f.short(traffic?.recently_rejected)}</Num>,
    },
  ];
}
