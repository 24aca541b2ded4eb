import { Charts } from '../../parts/charts';
import type { HealthTabProps } from './tabprops';

export default function Monitoring({ queue, health }: HealthTabProps) {
  return <Charts queue={queue} health={health} />;
}
