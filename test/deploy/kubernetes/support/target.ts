// The Kubernetes cluster that the command names. No call can use another, because each gets its kubeconfig and no other variable.
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

interface Target {
  readonly kubeconfig: string;
  readonly image: string;
  readonly natsImage?: string;
  readonly previousImage?: string;
  readonly natsChart?: string;
}

const { POLYMQ_TEST_KUBERNETES, PATH, HOME } = process.env;
if (POLYMQ_TEST_KUBERNETES === undefined) throw new Error('Run these tests with `npm run test:kubernetes`');

export const TARGET = JSON.parse(POLYMQ_TEST_KUBERNETES) as Target;
export const PROJECT = join(import.meta.dirname, '../../../..');
export const CHART = join(PROJECT, 'deploy/helm/polymq');
/** Long enough for a rollout of three pods on two busy cores. */
export const WAIT_SECONDS = 600;
const POLL_MS = 1_000;

/** Resolves with the standard output, and rejects with all output. */
export function run(program: string, args: readonly string[], input: string | Buffer = ''): Promise<string> {
  const env = { PATH, HOME, KUBECONFIG: TARGET.kubeconfig };
  return new Promise((resolve, reject) => {
    const options = { env, cwd: dirname(TARGET.kubeconfig), maxBuffer: 2 ** 26 };
    const child = execFile(program, args, options, (error, stdout) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${error.message}\n${stdout}`));
    });
    child.stdin!.on('error', () => undefined).end(input);
  });
}

/** Polls until there is a result. A poll that fails counts as none, because pods come and go. */
export async function eventually<T>(
  what: string,
  poll: () => Promise<T | undefined | false> | T | false,
): Promise<T> {
  const end = performance.now() + WAIT_SECONDS * 1000;
  let failure: unknown;
  while (performance.now() < end) {
    try {
      const found = await poll();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      failure = error;
    }
    await sleep(POLL_MS);
  }
  throw new Error(`Timed out waiting for ${what}`, { cause: failure });
}

/** The address at which this machine reaches the node ports. */
export function nodeAddress(): Promise<string> {
  const path = '{.items[0].status.addresses[?(@.type=="InternalIP")].address}';
  return run('kubectl', ['get', 'nodes', `--output=jsonpath=${path}`]).then((all) => all.split(' ')[0]!);
}

/** The chart's values for an image. */
export function imageValues(image: string) {
  const colon = image.lastIndexOf(':');
  return { repository: image.slice(0, colon), tag: image.slice(colon + 1) };
}
