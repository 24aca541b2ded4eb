import Button, { type ButtonProps } from '@cloudscape-design/components/button';
import { useId } from 'react';

/** Why an action is not possible yet. It is possible if this is empty. */
export type Blocked = string | false | undefined;

/** Submit is the button of a form. It can only be disabled with a reason, which it shows. */
export function Submit({ blocked, ...button }: Omit<ButtonProps, 'disabled'> & { blocked: Blocked }) {
  const id = useId();
  return (
    <span className="submit">
      <Button variant="primary" {...button} disabled={Boolean(blocked)} ariaDescribedby={id} />
      <span id={id} className="muted" aria-live="polite">{blocked}</span>
    </span>
  );
}
