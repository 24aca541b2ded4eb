import { useT } from '../i18n';
import type { Column } from './queues';

// Where most is, or what is oldest or newest, comes first; only names go from A to Z.
const orders: Column[] = ['name', 'backlog', 'oldest', 'dead', 'created'];

interface Props {
  by: Column | null;
  onChange: (address: Record<string, string>) => void;
}

/** SortBy puts queues in order where there is no table whose heads could do it. */
export function SortBy({ by, onChange }: Props) {
  const t = useT();
  return (
    <label className="sort">
      {t('queues.sort')}
      <select value={by ?? ''} onChange={(e) => onChange({ sort: e.target.value, down: e.target.value === '' || e.target.value === 'name' ? '' : '1', page: '' })}>
        <option value="">{t('queues.trouble')}</option>
        {orders.map((c) => <option key={c} value={c}>{t(`queues.${c}`)}</option>)}
      </select>
    </label>
  );
}
