// Brokers with every protocol, on which a test applies files in each way that there is.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { InstanceParts } from '../../../src/app/instance.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { ConfigWatch } from '../../../src/app/reload/config-watch.ts';
import { createInstance, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith, FREE_PORTS } from '../../support/broker/dev.ts';
import { urlOf } from '../../support/broker/server.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';
import { ACCOUNT, FUNCTION, REGION } from './generate/aws.ts';
import { SCHEMA_FILES } from './generate/kafka.ts';

export type Result = Json<'DeclarationResult'>;
type Variables = Readonly<Record<string, string>>;

export const BOSS = { name: 'boss', password: 'secret', tags: 'administrator' };

/** Returns the URL of a server that accepts every request. It is the target of all webhooks and functions. */
export function useHook(): () => string {
  const server = createServer((request, response) => request.resume().on('end', () => response.end('{}')));
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => {
    server.close().closeAllConnections();
  });
  return () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** What the generated files need of a broker. */
export function settingsFor(hook: string): Variables {
  return {
    NAMESPACES_ENABLE: 'true',
    CONNECTORS_AWS_REGION: REGION,
    CONNECTORS_AWS_ACCOUNT_ID: ACCOUNT,
    CONNECTORS_AWS_WEBHOOK_ALLOW: '127.0.0.1',
    CONNECTORS_PUB_SUB_PUSH_ALLOW: '127.0.0.1',
    CONNECTORS_PUB_SUB_PUSH_ALLOW_HTTP: 'true',
    CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
    CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT: '0',
    CONNECTORS_KAFKA_AUTHORIZER: 'true',
    CONNECTORS_KAFKA_SUPER_USERS: 'User:ANONYMOUS',
    FUNCTIONS: JSON.stringify([{ name: FUNCTION, url: `${hook}/function` }]),
  };
}

/** A broker, or a node of a cluster, with a folder for its files and its store. It can be started again. */
export class Site {
  readonly folder = folderWith({
    ...SCHEMA_FILES,
    // The management API needs a login once a file declares a user, and the last user is never removed.
    'base.json': JSON.stringify({ connectors: { amqp: { inlineDefinitions: [{ users: [BOSS] }] } } }),
  });
  /** Its warnings and errors. */
  readonly logged: string[] = [];
  readonly #variables: Variables;
  #instance: ReturnType<typeof createInstance> | undefined;
  #addresses: Pick<RunningBroker, 'address'> | undefined;

  constructor(variables: Variables) {
    this.#variables = variables;
    onTestFinished(() => this.stop());
  }

  /** On a standby, only its addresses are there. */
  get running(): RunningBroker {
    return this.#addresses as RunningBroker;
  }

  write(file: object, name = 'shop.json'): string {
    const path = join(this.folder, name);
    writeFileSync(path, JSON.stringify(file));
    return path;
  }

  /** Starts it, or starts it again. With `hasFile`, the file that was written last is part of its configuration. */
  async start(hasFile = false, more: Partial<InstanceParts> = {}): Promise<this> {
    await this.stop();
    const files = ['base.json', ...(hasFile ? ['shop.json'] : [])].map((name) => join(this.folder, name));
    const environment = {
      ...FREE_PORTS,
      POLYMQ_HOST: '127.0.0.1',
      STORE_PATH: join(this.folder, 'store'),
      ...this.#variables,
    };
    const read = () => readConfig({ flags: new Map(), files, environment, all: true });
    const configWatch = await ConfigWatch.open({ paths: files, read });
    const keep = (message: string, fields?: object): void =>
      void this.logged.push(`${message} ${JSON.stringify(fields)}`);
    const standby = Promise.withResolvers<Pick<RunningBroker, 'address'>>();
    const info = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
      const addresses = fields?.['addresses'] as Variables | undefined;
      if (message !== 'standby' || addresses?.['api'] === undefined) return;
      standby.resolve({
        address: (name) => ({ name, host: '127.0.0.1', port: Number(addresses[name]?.split(':').at(-1)) }),
      });
    };
    const log = watchedLog({ info, warn: keep, error: keep });
    const { config } = configWatch.loaded;
    this.#instance = createInstance({
      config,
      configWatch,
      clock: new SystemClock(),
      ids: new SystemIds(),
      log,
      ...more,
    });
    // The start of a standby resolves only when it leads, and it has other ports then.
    const started = this.#instance.start().then((running) => (this.#addresses = running));
    await Promise.race([started, standby.promise.then((ports) => (this.#addresses = ports))]);
    await expect
      .poll(async () => (await fetch(`${urlOf(this.running, 'api')}/ready`)).status, {
        interval: 20,
        timeout: 120_000,
      })
      .toBe(200);
    return this;
  }

  async stop(): Promise<void> {
    const instance = this.#instance;
    this.#instance = undefined;
    await instance?.stop(this.#variables['STORE_ENGINE'] === 'nats' ? 2_000 : 0);
  }

  reload(file: object): void {
    this.write(file);
    this.#instance!.reload();
  }

  /** Runs `polymq plan` or `polymq apply` on a file that is not the node's own, but has its name. */
  async run(command: 'plan' | 'apply', file: object, ...flags: readonly string[]): Promise<Result> {
    const { out, error } = await this.cli(
      command,
      this.write(file, 'edit.json'),
      '--name',
      'shop.json',
      '--json',
      ...flags,
    );
    expect(out, error).not.toBe('');
    const result = JSON.parse(out) as Result;
    expect(result.refusals, error).toEqual([]);
    return result;
  }

  cli(...args: readonly string[]): ReturnType<typeof runCli> {
    return runCli(this.running, args);
  }

  /** Calls the admin API: a GET, or a POST of `body`. */
  async call<T>(path: string, body?: object): Promise<T> {
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    const response = await fetch(`${urlOf(this.running, 'api')}/api/v1/${path}`, body && post);
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
    return (text === '' ? undefined : JSON.parse(text)) as T;
  }

  /** The problems that concern declarations, each as its code and the resource's name. */
  async differences(): Promise<string[]> {
    const { problems } = await this.call<{ problems: { code: string; resource: { name: string } }[] }>(
      'problems',
    );
    return problems
      .filter(({ code }) => /declar|replacement/.test(code))
      .map(({ code, resource }) => `${code} ${resource.name}`)
      .sort();
  }
}
