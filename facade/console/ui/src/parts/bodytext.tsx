import Button from '@cloudscape-design/components/button';
import SpaceBetween from '@cloudscape-design/components/space-between';
import Toggle from '@cloudscape-design/components/toggle';
import { useState } from 'react';
import { useFormat } from '../app/words';
import { useT } from '../i18n';
import { blocks } from '../lib/blocks';
import { Visible } from './text';

/** More characters than these are shown when they are asked for. */
const first = 64 * 1024;

export function Text({ text, label }: { text: string; label: string }) {
  const t = useT();
  const f = useFormat();
  const [all, setAll] = useState(false);
  const [wrap, setWrap] = useState(true);
  const shown = all || text.length <= first ? text : text.slice(0, first);
  return (
    <SpaceBetween size="xs">
      <Toggle checked={wrap} onChange={(e) => setWrap(e.detail.checked)}>{t('viewer.wrap')}</Toggle>
      <pre className={wrap ? 'body' : 'body straight'} tabIndex={0} role="region" aria-label={label}>{blocks(shown).map((b, i) => <span key={i} className="block"><Visible text={b} /></span>)}</pre>
      {shown.length < text.length && (
        <SpaceBetween direction="horizontal" size="s" alignItems="center">
          <span>{t('viewer.part', { size: f.bytes(first) })}</span>
          <Button onClick={() => setAll(true)}>{t('viewer.showall', { size: f.bytes(text.length) })}</Button>
        </SpaceBetween>
      )}
    </SpaceBetween>
  );
}
