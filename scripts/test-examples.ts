// `npm run test:extended -- examples [--rounds N] [--seed N] [NAME...]`: repeats the tests of examples/testing in shuffled order,
// and checks that they fail when their application has a bug.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { EXAMPLES, type Bug, type Example } from '../test/system/examples/applications/examples.ts';
import { canRun, runExample } from '../test/system/examples/applications/run-example.ts';
import { report, type Counts } from './counts.ts';

const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '50' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  },
});
const rounds = Number(values.rounds);
const seed = Number(values.seed);
const known = EXAMPLES.map(({ name }) => name);
if (
  ![rounds, seed].every(Number.isSafeInteger) ||
  rounds < 1 ||
  names.some((name) => !known.includes(name))
) {
  console.error(`Usage: npm run test:extended -- examples [--rounds N] [--seed N] [${known.join('|')}]...`);
  process.exit(2);
}

function passesEveryRound(example: Example): boolean {
  const { name, testCount } = example;
  const { exitCode, passed, output } = runExample(example, { rounds, seed });
  const summary = `${passed.length} of ${rounds * testCount} tests passed`;
  if (exitCode !== 0 || passed.length !== rounds * testCount) {
    console.log(`${output}\n${name}: FAILED with exit code ${String(exitCode)}; ${summary}`);
    return false;
  }
  const orders = Array.from({ length: rounds }, (_, round) =>
    passed.slice(round * testCount, (round + 1) * testCount).join(),
  );
  console.log(`${name}: ${summary}, in ${new Set(orders).size} different orders`);
  return true;
}

function findsBug(example: Example, bug: Bug): boolean {
  const { exitCode, failed, output } = runExample(example, { rounds: 1, seed, bug });
  const isFound = exitCode !== 0 && failed.includes(bug.failingTest);
  if (!isFound) console.log(output);
  const change = bug.wrong === '' ? `without \`${bug.right}\`` : `with \`${bug.wrong}\` for \`${bug.right}\``;
  console.log(
    `${example.name}: ${change}, "${bug.failingTest}" ${isFound ? 'fails as it should' : 'DID NOT FAIL'}`,
  );
  return isFound;
}

function check(example: Example): Counts {
  if (!canRun(example)) {
    console.log(`${example.name}: skipped, because it needs \`npm run test:setup\` on Linux or macOS`);
    return { passed: 0, failed: 0, skipped: 1 };
  }
  // Tests that fail anyway would seem to find every bug.
  if (!passesEveryRound(example)) return { passed: 0, failed: 1, skipped: example.bugs.length };
  const found = example.bugs.filter((bug) => findsBug(example, bug)).length;
  return { passed: 1 + found, failed: example.bugs.length - found, skipped: 0 };
}

console.log(`Running with --rounds ${rounds} --seed ${seed}`);
report(EXAMPLES.filter(({ name }) => names.length === 0 || names.includes(name)).map(check));
