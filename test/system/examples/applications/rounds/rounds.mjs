import { hash } from 'node:crypto';
import { TestRunner } from 'vitest';

const ROUNDS = Number(process.env.ROUNDS);
const SEED = Number(process.env.SEED);

/** Runs a file's tests ROUNDS times between its `beforeAll` and `afterAll`, each time in a new order. */
export default class Rounds extends TestRunner {
  async onBeforeRunSuite(suite) {
    await super.onBeforeRunSuite(suite);
    const rounds = Array.from({ length: ROUNDS }, (_, round) => {
      const rank = ({ name }) => hash('sha1', `${SEED} ${round} ${name}`);
      return suite.tasks.toSorted((a, b) => rank(a).localeCompare(rank(b)));
    });
    suite.tasks = rounds.flat();
  }

  onAfterRunTask(test) {
    super.onAfterRunTask(test);
    process.stdout.write(`\nRESULT ${test.result.state === 'pass' ? 'passed' : 'failed'} ${test.name}\n`);
  }
}
