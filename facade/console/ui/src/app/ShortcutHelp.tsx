import Modal from '@cloudscape-design/components/modal';
import { useT, type Key } from '../i18n';
import { Alert } from '../plain';
import { places } from './nav';
import { usePreferences } from './preferences';
import { useWho } from './session';

const rows: [string[], Key][] = [
  [['Ctrl', 'K'], 'keys.palette'], [['?'], 'keys.help'], [['/'], 'keys.filter'], [['c'], 'keys.create'], [['r'], 'keys.refresh'], [['p'], 'keys.pause'],
  [['['], 'keys.previous'], [[']'], 'keys.nextmessage'], [['y'], 'keys.copy'], [['Shift', 'Y'], 'keys.copycurl'], [['Esc'], 'keys.close'],
];

/** ShortcutHelp lists the keys that do something. */
export default function ShortcutHelp({ onClose }: { onClose: () => void }) {
  const t = useT();
  const { operator } = useWho();
  const { shortcuts } = usePreferences().preferences;
  const all = [...rows, ...places.filter((p) => p.letter && (!p.operator || operator)).map((p): [string[], Key] => [['g', p.letter!], p.key])];
  return (
    <Modal visible header={t('keys.title')} closeAriaLabel={t('action.close')} onDismiss={onClose}>
      {!shortcuts && <Alert type="info">{t('keys.off')}</Alert>}
      <dl className="keys">
        {all.map(([keys, key]) => (
          <div key={keys.join() + key}>
            <dt>{keys.map((k) => <kbd key={k}>{k}</kbd>)}</dt>
            <dd>{t(key)}</dd>
          </div>
        ))}
      </dl>
    </Modal>
  );
}
