import { useNavigate } from 'react-router';
import { useT } from '../i18n';
import { Icon, Menu } from '../plain';
import { useIssues } from './issues';

const maxListed = 10;

/** IssueBell lists the firing alarms and the other issues of the project on every page. */
export function IssueBell() {
  const t = useT();
  const go = useNavigate();
  const { firing, others, alarmCount, answers } = useIssues(30_000);
  const all = [...firing, ...others];
  const label = all.length === 0 && !answers[0]?.isSuccess ? t('top.alarmsunknown') : t('top.alarms', { n: alarmCount, others: all.length - alarmCount });
  const pages = [
    ...(all.length > maxListed ? [{ id: 'more', text: t('top.moreissues', { n: all.length - maxListed }), run: () => void go('/') }] : []),
    { id: 'alarms', text: t('remedy.alarms'), run: () => void go('/alarms') },
  ];
  const listed = all.slice(0, maxListed).map(({ id, text, path }) => ({ id, text, run: () => void go(path) }));
  return <Menu className="bar-issues" label={label} note={label} button={<><Icon name="notification" />{all.length > 0 && <span className="bar-mark" />}</>} groups={[{ items: [...listed, ...pages] }]} />;
}
