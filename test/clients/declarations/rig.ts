import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import amqplib from 'amqplib';
import { onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { ConfigWatch } from '../../../src/app/reload/config-watch.ts';
import { createInstance, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith, FREE_PORTS } from '../../support/broker/dev.ts';
import { urlOf } from '../../support/broker/server.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

export const amqp = (lists: object) => ({ connectors: { amqp: lists } });
export const aws = (lists: object) => ({ connectors: { aws: lists } });

/** A folder with files and a store, and the brokers that a test starts on them one after the other. */
export function useSite() {
  const folder = folderWith({});
  const logged: string[] = [];
  let running: RunningBroker | undefined;
  onTestFinished(() => running?.stop(0));

  const write = (name: string, content: object | string): string => {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
    return path;
  };

  /** Stops the running broker, and starts one as `serve --all` with these files and variables would. */
  const start = async (
    files: readonly string[] = [],
    variables: Record<string, string> = {},
  ): Promise<RunningBroker> => {
    await running?.stop(0);
    running = undefined;
    const environment = {
      ...FREE_PORTS,
      POLYMQ_HOST: '127.0.0.1',
      STORE_PATH: join(folder, 'store'),
      ...variables,
    };
    const configWatch = await ConfigWatch.open({
      paths: files,
      read: () => readConfig({ flags: new Map(), files, environment, all: true }),
    });
    const keep = (message: string, fields?: object): void =>
      void logged.push(`${message} ${JSON.stringify(fields)}`);
    const log = watchedLog({ info: keep, warn: keep, error: keep });
    const parts = {
      config: configWatch.loaded.config,
      configWatch,
      clock: new SystemClock(),
      ids: new SystemIds(),
      log,
    };
    return (running = await createInstance(parts).start());
  };

  const cli = (...args: readonly string[]) => runCli(running!, args);
  const get = async <T>(path: string, token?: string): Promise<T> => {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    return (await (await fetch(`${urlOf(running!, 'api')}/api/v1/${path}`, { headers })).json()) as T;
  };

  return {
    write,
    start,
    cli,
    get,
    logged,
    running: () => running!,
    apply: (name: string, content: object | string, ...flags: readonly string[]) =>
      cli('apply', write(name, content), ...flags),
    plan: (name: string, content: object | string, ...flags: readonly string[]) =>
      cli('plan', write(name, content), ...flags),
    /** The ids of a kind's resources, without the built-in exchanges. */
    async ids(kind: string, token?: string): Promise<string[]> {
      const { resources } = await get<{ resources: { id: string }[] }>(`resources?kind=${kind}`, token);
      return resources
        .map(({ id }) => decodeURIComponent(id))
        .filter((id) => !id.startsWith('//amq.') && id !== '//');
    },
    async problems(token?: string): Promise<string[]> {
      const { problems } = await get<{ problems: { code: string; resource: { name: string } }[] }>(
        'problems',
        token,
      );
      return problems.map(({ code, resource }) => `${code} ${resource.name}`);
    },
    async channel() {
      const connection = await amqplib.connect(`amqp://127.0.0.1:${running!.address('amqp').port}`);
      connection.on('error', () => undefined);
      onTestFinished(() => connection.close().catch(() => undefined));
      return connection.createConfirmChannel();
    },
  };
}
