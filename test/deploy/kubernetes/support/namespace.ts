import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { eventually, run, WAIT_SECONDS } from './target.ts';

/** A namespace that enforces Pod Security `restricted`. It exists while the tests of the calling `describe` run. */
export class Namespace {
  readonly name = `polymq-test-${randomBytes(3).toString('hex')}`;

  constructor() {
    beforeAll(async () => {
      const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
      await this.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: this.name, labels } });
      await eventually('the default account', () => this.get('serviceaccount/default'));
    });
    beforeEach(({ onTestFailed }) => onTestFailed(async () => console.error(await this.#describe())));
    afterAll(() => this.kubectl(['delete', 'namespace', this.name, `--timeout=${WAIT_SECONDS}s`]));
  }

  kubectl(args: readonly string[], input?: string | Buffer): Promise<string> {
    return run('kubectl', [`--namespace=${this.name}`, ...args], input);
  }

  helm(args: readonly string[], input?: string): Promise<string> {
    return run('helm', [`--namespace=${this.name}`, ...args], input);
  }

  async get(...args: string[]) {
    return JSON.parse(await this.kubectl(['get', ...args, '--output=json']));
  }

  async apply(manifest: object | string): Promise<void> {
    const text = typeof manifest === 'string' ? manifest : JSON.stringify(manifest);
    await this.kubectl(['apply', '--filename=-'], text);
  }

  putSecret(name: string, stringData: Readonly<Record<string, string>>): Promise<void> {
    return this.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData });
  }

  async secret(name: string): Promise<Record<string, string>> {
    const { data } = await this.get(`secret/${name}`);
    return Object.fromEntries(Object.entries<string>(data).map(([key, value]) => [key, atob(value)]));
  }

  async #describe(): Promise<string> {
    const logs = ['logs', '--selector=app.kubernetes.io/name', '--prefix', '--tail=15', '--ignore-errors'];
    const commands = [['get', 'pods,persistentvolumeclaims'], ['events', '--types=Warning'], logs];
    return (await Promise.all(commands.map((args) => this.kubectl(args).catch(String)))).join('\n');
  }
}
