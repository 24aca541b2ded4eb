import { useState } from 'react';
import type { Causes } from '../../api/types';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { Visible } from '../../parts/text';

const initiallyShown = 8;

/** CauseFilter offers the dead-letter causes that the service counted, and says if it did not count all. */
export function CauseFilter({ counts, cause, onChange }: { counts: Causes; cause: string | undefined; onChange: (cause: string | undefined) => void }) {
  const t = useT();
  const f = useFormat();
  const [expanded, setExpanded] = useState(false);
  const shown = counts.causes.filter((c, i) => expanded || i < initiallyShown || c.cause === cause);
  return (
    <div className="causes" role="group" aria-label={t('dead.causes')}>
      <button type="button" aria-pressed={cause === undefined} onClick={() => onChange(undefined)}>{t('dead.allcauses')}</button>
      {shown.map((c) => (
        <button key={c.cause} type="button" aria-pressed={cause === c.cause} title={c.example} onClick={() => onChange(cause === c.cause ? undefined : c.cause)}>
          <Visible text={t('dead.cause', { n: f.count(c.count), reason: c.example ? c.cause : t('dead.noreason') })} />
        </button>
      ))}
      {shown.length < counts.causes.length && <button type="button" onClick={() => setExpanded(true)}>{t('viewer.more', { n: counts.causes.length - shown.length })}</button>}
      {counts.other > 0 && <span className="muted">{t('dead.othercauses', { n: counts.other })}</span>}
      {!counts.complete && <span className="muted">{t('dead.partial', { n: counts.counted })}</span>}
    </div>
  );
}
