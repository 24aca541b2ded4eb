import { lazy, Suspense, useState } from 'react';
import { useT } from '../i18n';
import { Button } from '../plain';
import type { CodeProps } from './codeblock';

const CodeDialog = lazy(() => import('./codedialog'));

/** AsCode is a button that shows an action as code. */
export function AsCode(props: CodeProps) {
  const t = useT();
  const [open, set] = useState(false);
  return (
    <>
      <Button iconName="script" variant="icon" ariaLabel={t('action.code')} onClick={() => set(true)} />
      {open && <Suspense><CodeDialog {...props} onClose={() => set(false)} /></Suspense>}
    </>
  );
}
