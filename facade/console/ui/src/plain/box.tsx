import type { ReactNode } from 'react';
import { Icon } from './icon';

interface HeaderProps {
  variant?: 'h1' | 'h2' | 'h3';
  counter?: string;
  info?: ReactNode;
  description?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}

export function Header({ variant: Tag = 'h2', counter, info, description, actions, children }: HeaderProps) {
  return (
    <div className="header">
      <div className="header-row">
        <div className="header-title">
          <Tag>{children}{counter && <span className="header-counter"> {counter}</span>}</Tag>
          {info}
        </div>
        {actions && <div className="header-actions">{actions}</div>}
      </div>
      {description && <div className="header-about">{description}</div>}
    </div>
  );
}

/** Container is a card. With fitHeight it is as high as what is beside it. */
export function Container({ header, fitHeight, children }: { header?: ReactNode; fitHeight?: boolean; children: ReactNode }) {
  return (
    <div className={fitHeight ? 'card card-fit' : 'card'}>
      {header}
      <div className="card-content">{children}</div>
    </div>
  );
}

interface SpaceProps {
  size: 'xxs' | 'xs' | 's' | 'm' | 'l';
  direction?: 'vertical' | 'horizontal';
  alignItems?: 'center';
  children: ReactNode;
}

export function SpaceBetween({ size, direction = 'vertical', alignItems, children }: SpaceProps) {
  return <div className={`space space-${direction} space-${size}${alignItems ? ' space-center' : ''}`}>{children}</div>;
}

type Kind = 'success' | 'info' | 'warning' | 'error';

/** StatusIndicator is a word with a mark, so that its colour is not all that tells. */
export function StatusIndicator({ type, children }: { type: Kind | 'loading' | 'unknown'; children: ReactNode }) {
  return (
    <span className={`status status-${type}`}>
      {type === 'loading' ? <span className="spinner" /> : <Icon name={type} />} <span>{children}</span>
    </span>
  );
}

interface AlertProps {
  type: Kind;
  header?: ReactNode;
  action?: ReactNode;
  children?: ReactNode;
}

export function Alert({ type, header, action, children }: AlertProps) {
  return (
    <div className={`alert-box status-${type}`}>
      <Icon name={type} />
      <div className="alert-words">
        {header && <strong>{header}</strong>}
        <div>{children}</div>
      </div>
      {action}
    </div>
  );
}
