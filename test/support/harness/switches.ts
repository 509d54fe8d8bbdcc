/* The environment variables that change what the tests do. test/running.md describes them. */

const { POLYMQ_TEST_SEED, POLYMQ_TEST_SCALE, POLYMQ_TEST_SDKS, POLYMQ_TEST_STALLS, POLYMQ_TEST_TERRAFORM } =
  process.env;

function numberOf(name: string, text: string): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  throw new Error(`${name} must be a number that is not negative, not "${text}"`);
}

/** The seed of a randomized test: its own `usual` one, unless POLYMQ_TEST_SEED gives a number or `random`. */
export function seedOr(usual: number): number {
  if (POLYMQ_TEST_SEED === undefined) return usual;
  if (POLYMQ_TEST_SEED === 'random') return Math.floor(Math.random() * 2 ** 31);
  return numberOf('POLYMQ_TEST_SEED', POLYMQ_TEST_SEED);
}

/** `npm run test:extended` runs the randomized tests at scale 1. */
export const SCALE = numberOf('POLYMQ_TEST_SCALE', POLYMQ_TEST_SCALE ?? '0.2');

/** How many seeds, inputs or kills a test makes: the `full` number times POLYMQ_TEST_SCALE, and at least one. */
export function scaled(full: number): number {
  return Math.max(1, Math.round(full * SCALE));
}

/** The same for the costliest runs, of which a scale below 1 makes half as many. */
export function sampled(full: number): number {
  return scaled(SCALE < 1 ? full / 2 : full);
}

/** All cases from scale 1, and every `step`th one below it. The rows of a matrix pass their index as `row`, so that each takes other cases. */
export function thinned<T>(cases: readonly T[], step: number, row = 0): readonly T[] {
  return SCALE >= 1 ? cases : cases.filter((_, i) => i % step === row % step);
}

/** A time limit that grows with a scale above 1. */
export function scaledTimeout(ms: number): number {
  return ms * Math.max(1, SCALE);
}

/** The variables that repeat one seed of a test that runs many. */
export function repeatAlone(seed: number): string {
  return `POLYMQ_TEST_SEED=${seed} POLYMQ_TEST_SCALE=0`;
}

/** Whether to run the examples that have to be compiled or need further libraries. */
export const WITH_SDKS = POLYMQ_TEST_SDKS === '1';

/** Whether to stop the process now and then, as a busy machine does. */
export const WITH_STALLS = POLYMQ_TEST_STALLS === '1';

/** A folder with Terraform's providers. */
export const TERRAFORM_PROVIDERS = POLYMQ_TEST_TERRAFORM;

/** The I/O threads of a test's broker. Without a number, it would depend on the machine whether a test has any. */
export const IO_THREADS = numberOf('POLYMQ_TEST_IO_THREADS', process.env['POLYMQ_TEST_IO_THREADS'] ?? '0');
