import { useProject } from '../app/session';
import { useT } from '../i18n';
import { environment, type Credential } from '../lib/clientcode';
import type { Request } from '../lib/code';
import { Copy } from './copy';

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
