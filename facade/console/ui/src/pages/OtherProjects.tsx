import { useQuery } from '@tanstack/react-query';
import { useFailure } from '../api/failure';
import { showServiceHealth } from '../api/queries';
import { useProject } from '../app/session';
import { useT } from '../i18n';
import { useLive } from '../live/live';
import { To } from '../parts/text';
import { Alert } from '../plain';

/** OtherProjects tells an operator about the problems that the overview of one project does not show. */
export function OtherProjects() {
  const t = useT();
  const project = useProject();
  const found = useQuery({ ...showServiceHealth(), refetchInterval: useLive().every(10_000) });
  const failure = useFailure(found);
  const { problems = [], total = 0 } = found.data ?? {};
  const others = problems.filter((p) => p.project_id !== project);
  if (others.length === 0 && !failure) return null;
  const counts = { n: others.length, projects: new Set(others.map((p) => p.project_id)).size };
  const text = others.length === 0 ? t('service.othersunknown') : t(total > problems.length ? 'service.othersleast' : 'service.others', counts);
  return <Alert type="warning"><span className="linked">{text} <To path="/admin/health">{t('service.open')}</To></span></Alert>;
}
