import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { StepBudget } from '../../../../src/base/step-budget.ts';
import { awsRefusalOf } from '../../../../src/connectors/aws/events/patterns/aws-refusals.ts';
import { compilePattern } from '../../../../src/connectors/aws/events/patterns/compile-pattern.ts';
import { EventFields } from '../../../../src/connectors/aws/events/patterns/event-fields.ts';
import { PatternIndex } from '../../../../src/connectors/aws/events/patterns/pattern-index.ts';
import { checkPattern, matches } from '../../../../src/connectors/aws/events/patterns/pattern.ts';
import { AwsError } from '../../../../src/connectors/aws/wire/error.ts';
import { javaWith } from '../../../support/harness/foreign.ts';
import { randomFrom } from '../../../support/harness/random.ts';
import { RULER_JARS } from '../../../support/harness/sdks.ts';
import { scaled, seedOr } from '../../../support/harness/switches.ts';
import { Pairs } from './ruler/pairs.ts';

const java = javaWith(RULER_JARS);
const seed = seedOr(1);
const PAIRS = scaled(25_000);

/** What a rule with this pattern does in strict mode. */
function ownAnswer(text: string, event: string): string {
  try {
    checkPattern(text);
  } catch (error) {
    if (error instanceof AwsError) return 'invalid';
    throw error;
  }
  if (awsRefusalOf(text) !== undefined) return 'invalid';
  const pattern = compilePattern(text);
  const fields = new EventFields(JSON.parse(event) as object, event, new StepBudget(Infinity));
  return String(new PatternIndex([pattern]).candidates(fields).length > 0 && matches(pattern, fields));
}

describe.skipIf(java === undefined)(`event patterns agree with AWS's Event Ruler (seed ${seed})`, () => {
  it.for(['ofOperators', 'ofStructures'] as const)('in pairs %s', { timeout: 600_000 }, (kind) => {
    const generator = new Pairs(randomFrom(seed));
    const pairs = Array.from({ length: PAIRS }, () => generator[kind]());
    const answers = execFileSync(
      java ?? '',
      ['-XX:TieredStopAtLevel=1', '--class-path', join(RULER_JARS.jars, '*'), 'Answers.java'],
      {
        cwd: RULER_JARS.project,
        input: pairs.map((pair) => pair.join('\t')).join('\n'),
        maxBuffer: Infinity,
      },
    )
      .toString()
      .split('\n');
    const differences = pairs
      .flatMap(([pattern, event], i) =>
        ownAnswer(pattern, event) === answers[i]
          ? []
          : [`${pattern} with ${event}: Ruler says ${answers[i]}`],
      )
      .sort((a, b) => a.length - b.length);
    expect(differences.slice(0, 40), `${differences.length} of ${PAIRS} differ`).toEqual([]);
    for (const answer of ['true', 'false'])
      expect(answers.filter((one) => one === answer).length).toBeGreaterThan(PAIRS / 10);
  });
});
