import { useEffect, useId, useRef, useState, type ReactNode } from 'react';
import { Icon } from './icon';

export interface MenuGroup {
  title?: string;
  items: {
    id: string;
    text: string;
    lang?: string;
    /** Whether it is what was chosen; left out where nothing is chosen. */
    chosen?: boolean;
    run: () => void;
  }[];
}

interface Props {
  /** Names the button for those who do not see it. */
  label: string;
  button: ReactNode;
  className?: string;
  buttonClass?: string;
  /** Stands above the groups. */
  note?: string;
  groups: MenuGroup[];
}

/** Menu opens below its button, and is used with the arrow keys as well. */
export function Menu({ label, button, className = '', buttonClass = 'bar-button', note, groups }: Props) {
  const id = useId();
  const [open, set] = useState(false);
  const root = useRef<HTMLDivElement>(null);
  const opener = useRef<HTMLButtonElement>(null);
  const items = () => [...(root.current?.querySelectorAll<HTMLElement>('[role^=menuitem]') ?? [])];

  useEffect(() => {
    if (!open) return undefined;
    const list = items();
    (list.find((i) => i.ariaChecked === 'true') ?? list[0])?.focus();
    const outside = (e: Event) => !root.current?.contains(e.target as Node) && set(false);
    document.addEventListener('pointerdown', outside);
    document.addEventListener('focusin', outside);
    return () => {
      document.removeEventListener('pointerdown', outside);
      document.removeEventListener('focusin', outside);
    };
  }, [open]);

  const leave = () => {
    set(false);
    opener.current?.focus();
  };
  const key = (e: React.KeyboardEvent) => {
    if (!open) {
      if (e.key !== 'ArrowDown') return;
      e.preventDefault();
      set(true);
      return;
    }
    const list = items();
    const at = list.indexOf(document.activeElement as HTMLElement);
    const next = { ArrowDown: at + 1, ArrowUp: at - 1 + list.length, Home: 0, End: list.length - 1 }[e.key];
    if (next !== undefined) {
      e.preventDefault();
      list[next % list.length]?.focus();
    } else if (e.key === 'Escape' || e.key === 'Tab') {
      if (e.key === 'Escape') e.preventDefault();
      leave();
    } else if (e.key.length === 1 && e.key !== ' ') {
      const letter = e.key.toLowerCase();
      [...list.slice(at + 1), ...list].find((i) => i.textContent?.trim().toLowerCase().startsWith(letter))?.focus();
    }
  };
  return (
    <div ref={root} className={`menu ${className}`} onKeyDown={key}>
      <button ref={opener} type="button" className={buttonClass} aria-label={label} title={label} aria-haspopup="menu" aria-expanded={open} aria-controls={open ? id : undefined} onClick={() => set(!open)}>{button}</button>
      {open && (
        <div className="menu-list">
          {note && <p>{note}</p>}
          <div id={id} role="menu" aria-label={label}>
            {groups.map((g, i) => (
              <div key={g.title ?? i} role="group" aria-label={g.title}>
                {g.title && <p aria-hidden="true">{g.title}</p>}
                {g.items.map((x) => (
                  <button
                    key={x.id}
                    type="button"
                    tabIndex={-1}
                    lang={x.lang}
                    role={x.chosen === undefined ? 'menuitem' : 'menuitemradio'}
                    aria-checked={x.chosen}
                    onClick={() => {
                      leave();
                      x.run();
                    }}
                  >
                    <span>{x.text}</span> {x.chosen && <Icon name="check" />}
                  </button>
                ))}
              </div>
            ))}
          </div>
        </div>
      )}
    </div>
  );
}
