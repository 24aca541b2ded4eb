import { useEffect, useState } from 'react';
import { useT } from '../i18n';
import { copyText } from '../lib/browser';
import { Button } from '../plain';

interface Props {
  text: string;
  label: string;
  variant?: 'icon' | 'button' | 'inline';
}

/** Copy puts a text into the clipboard, and says whether it did. */
export function Copy({ text, label, variant = 'icon' }: Props) {
  const t = useT();
  const [said, say] = useState('');
  useEffect(() => {
    if (!said) return undefined;
    const timer = setTimeout(() => say(''), 2000);
    return () => clearTimeout(timer);
  }, [said]);
  const copy = async () => {
    try {
      await copyText(text);
      say(t('state.copied'));
    } catch {
      say(t('state.copyfailed'));
    }
  };
  return (
    <span className={`copy copy-${variant}`}>
      {variant === 'button' ? <Button iconName="copy" onClick={() => void copy()}>{label}</Button> : <Button variant="icon" iconName="copy" ariaLabel={label} onClick={() => void copy()} />}
      {variant === 'inline' && <span>{text}</span>}
      <span className="copy-said" role="status">{said}</span>
    </span>
  );
}
