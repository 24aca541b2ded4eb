import Container from '@cloudscape-design/components/container';
import Header from '@cloudscape-design/components/header';
import KeyValuePairs from '@cloudscape-design/components/key-value-pairs';
import type { Group } from '../../api/types';
import { useFormat } from '../../app/words';
import { useT } from '../../i18n';
import { countedOutcomes, countOf, outcomeKey, type CountedOutcome } from '../../lib/outcomes';
import { Num } from '../../parts/text';

/** OutcomeCount marks lost messages, and counts that are only a lower bound. */
export function OutcomeCount({ group, outcome }: { group: Group; outcome: CountedOutcome }) {
  const f = useFormat();
  const { n, lowerBound } = countOf(group, outcome);
  return <Num of={n} bad={Boolean(n) && (outcome === 'discarded' || outcome === 'expired')}>{lowerBound && '≥ '}{f.count(n)}</Num>;
}

export function Outcomes({ group, inDeadLetterQueue }: { group: Group; inDeadLetterQueue?: boolean }) {
  const t = useT();
  const shown = countedOutcomes.filter((o) => o === 'acknowledged' || countOf(group, o).n);
  return (
    <Container fitHeight header={<Header description={t('outcomes.lead')}>{t('outcomes.title')}</Header>}>
      <KeyValuePairs
        columns={3}
        minColumnWidth={130}
        items={shown.map((o) => ({ label: t(outcomeKey(o, inDeadLetterQueue)), value: <OutcomeCount group={group} outcome={o} /> }))}
      />
      {Boolean(countOf(group, 'discarded').n) && <p className="muted">{t('outcomes.discarded')}</p>}
    </Container>
  );
}
