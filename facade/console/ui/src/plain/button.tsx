import type { ReactNode } from 'react';
import { Icon, type IconName } from './icon';

interface Props {
  variant?: 'normal' | 'primary' | 'link' | 'icon';
  iconName?: IconName;
  ariaLabel?: string;
  disabled?: boolean;
  disabledReason?: string;
  loading?: boolean;
  fullWidth?: boolean;
  /** Makes it a link that looks like a button. */
  href?: string;
  target?: '_blank';
  onClick?: () => void;
  children?: ReactNode;
}

export function Button({ variant = 'normal', iconName, ariaLabel, disabled, disabledReason, loading, fullWidth, href, target, onClick, children }: Props) {
  const look = { className: `button button-${variant}${fullWidth ? ' button-full' : ''}`, ...(ariaLabel ? { 'aria-label': ariaLabel } : {}) };
  const inside = (
    <>
      {loading ? <span className="spinner" /> : iconName && <Icon name={iconName} />}
      {children}
    </>
  );
  if (href) return <a {...look} href={href} {...(target ? { target, rel: 'noopener' } : {})} onClick={onClick}>{inside}</a>;
  return <button {...look} type="button" disabled={disabled || loading} title={disabledReason} aria-busy={loading || undefined} onClick={onClick}>{inside}</button>;
}

interface Choice {
  label: string;
  selectedId: string;
  options: { id: string; text: string }[];
  onChange: (e: { detail: { selectedId: string } }) => void;
}

/** SegmentedControl is a choice of a few words, all of them in sight. */
export function SegmentedControl({ label, selectedId, options, onChange }: Choice) {
  return (
    <div className="segments" role="group" aria-label={label}>
      {options.map((o) => (
        <button key={o.id} type="button" aria-pressed={o.id === selectedId} onClick={() => onChange({ detail: { selectedId: o.id } })}>{o.text}</button>
      ))}
    </div>
  );
}
