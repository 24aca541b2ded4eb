import { lazy, Suspense, useState } from 'react';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { environment, type Credential } from '../lib/clientcode';
import type { Request } from '../lib/code';
import { Button } from '../plain';
import { Copy } from './copy';

const CodeDialog = lazy(() => import('./codedialog'));

export function Code({ text, what }: { text: string; what: string }) {
  const t = useT();
  return (
    <div className="code">
      <pre tabIndex={0} aria-label={what}>{text}</pre>
      <span className="code-copy">
        <Copy text={text} label={t('code.copy', { what })} />
      </span>
    </div>
  );
}

/** Environment sets the variables of the snippets, with placeholders unless a key is given. */
export function Environment({ project, credential }: { project?: string; credential?: Credential }) {
  const t = useT();
  const current = useProject();
  return <Code text={environment(location.origin, project ?? current, credential)} what={t('code.environment')} />;
}

export interface CodeProps {
  request: Request;
}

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
