/*
 * Crosses each reason for which dispatch pauses with each way to drop or refuse a message, and with each kind of waiting receiver.
 * A queue that pauses must deliver, keep, refuse and dead-letter the same messages as a plain queue that does not.
 */
import { describe, expect, it } from 'vitest';
import { RULES, type Rule } from './rules.ts';
import { plain, RECEIVERS, run } from './run.ts';
import { SCENARIOS, type ReceiverKind, type Scenario } from './scenarios.ts';
import { thinned } from '../../../support/harness/switches.ts';

/**
 * Priorities have no effect in a queue with group keys, so a plain queue is no reference for them. Receives get the highest priorities
 * of whatever is ready together, so a pause rightly changes which messages those are.
 */
function rulesFor({ settings }: Scenario, receiver: ReceiverKind): [string, Rule][] {
  const keepsSendOrder =
    settings?.groupKey === undefined && (receiver === 'consumer' || receiver === 'nobody');
  return [...RULES].filter(([, { hasPriorities }]) => !hasPriorities || keepsSendOrder);
}

describe.each(Object.entries(SCENARIOS))('a pause for %s', (_, scenarios) => {
  let row = 0;
  for (const scenario of scenarios)
    for (const receiver of scenario.receivers ?? RECEIVERS)
      it.each(thinned(rulesFor(scenario, receiver), 3, row++))(
        `${scenario.name}, ${receiver}: %s`,
        async (_name, rule) => {
          const expected = await run({ scenario: plain(scenario), rule, receiver }, false);
          const found = await run({ scenario, rule, receiver }, true);
          if (receiver !== 'nobody') expect(expected.delivered.length).toBeGreaterThan(0);
          const isPublished =
            rule.arrival === undefined && rule.settings.overflow?.startsWith('reject') === true;
          if (scenario.pushesBack === true && isPublished) {
            // Publishers are refused sooner, but each message that was accepted is delivered or still waits.
            const all = (one: typeof found): string[] =>
              [...one.delivered, ...one.waiting, ...one.refused].sort();
            expect(all(found)).toEqual(all(expected));
          } else expect(found).toEqual(expected);
        },
      );
});
