import Button from '@cloudscape-design/components/button';
import FormField from '@cloudscape-design/components/form-field';
import Input from '@cloudscape-design/components/input';
import Modal from '@cloudscape-design/components/modal';
import SpaceBetween from '@cloudscape-design/components/space-between';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import { useT } from '../i18n';
import { AsCode } from './code';
import type { CodeProps } from './codeblock';
import { Failure } from './states';
import { Submit, type Blocked } from './submit';

interface Props {
  title: string;
  /** What the button says that does it. */
  act: string;
  children?: ReactNode;
  /** A word that must be typed first. */
  word?: string;
  code?: CodeProps;
  blocked?: Blocked;
  size?: 'medium' | 'large';
  /** An error is cleared when this changes. */
  subject?: unknown;
  /** Does it. The dialog closes when it succeeds and shows the error when not. */
  run: () => Promise<unknown>;
  onClose: () => void;
}

/** Dialog asks before something is done, does it, and says why not. */
export function Dialog({ title, act, children, word, code, blocked, size, subject, run, onClose }: Props) {
  const t = useT();
  const [typed, setTyped] = useState('');
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  useEffect(() => setError(null), [subject]);
  const form = useRef<HTMLFormElement>(null);
  // The modal focuses its close button. Move on to the first field, unless the user has already chosen one.
  useEffect(() => {
    const soon = setTimeout(() => {
      if (form.current?.contains(document.activeElement)) return;
      form.current?.querySelector<HTMLElement>('input:not([type=radio], [type=checkbox]), textarea, input:checked')?.focus();
    }, 50);
    return () => clearTimeout(soon);
  }, []);
  const reason = blocked || (word !== undefined && typed.trim() !== word && t('confirm.missing'));
  const go = async () => {
    if (reason || busy) return;
    setBusy(true);
    setError(null);
    try {
      await run();
      onClose();
    } catch (err) {
      setError(err);
      setBusy(false);
    }
  };
  return (
    <Modal
      visible
      header={title}
      size={size ?? 'medium'}
      closeAriaLabel={t('action.close')}
      onDismiss={onClose}
      footer={
        <div className="form-footer">
          {code && <AsCode {...code} />}
          <Button variant="link" onClick={onClose}>{t('action.cancel')}</Button>
          <Submit loading={busy} blocked={!busy && reason} onClick={() => void go()}>{act}</Submit>
        </div>
      }
    >
      <form ref={form} onSubmit={(e) => (e.preventDefault(), void go())}>
        {/* Enter submits a form with several fields only if it has a submit button. */}
        <button type="submit" hidden />
        <SpaceBetween size="m">
          {children}
          {word !== undefined && (
            <FormField label={t('confirm.type', { word })} errorText={typed && typed.trim() !== word && typed.length >= word.length ? t('confirm.mismatch', { word }) : ''}>
              <Input value={typed} onChange={(e) => setTyped(e.detail.value)} autoComplete={false} spellcheck={false} />
            </FormField>
          )}
          {error !== null && <Failure error={error} />}
        </SpaceBetween>
      </form>
    </Modal>
  );
}
