import { expect, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { startServer, type ServerOptions } from './server.ts';

export interface StrictServer {
  readonly running: RunningBroker;
  /** The points of strict mode that the broker has warned about, in order. */
  readonly warned: readonly string[];
  /** In strict mode, expects the work to fail with this error. Otherwise expects it to succeed with a warning about this point alone. */
  readonly expectHit: (point: string, work: Promise<unknown>, error: object) => Promise<void>;
}

/** A broker for one test, in strict mode or not. */
export async function startStrictServer(isStrict: boolean, options: ServerOptions): Promise<StrictServer> {
  const warned: string[] = [];
  const log: Log = {
    ...silentLog,
    warn: (_, fields) => {
      if (typeof fields?.['strictPoint'] === 'string') warned.push(fields['strictPoint']);
    },
    child: () => log,
  };
  const config = {
    store: { engine: 'memory' as const },
    ...options.config,
    strict: { ...options.config?.strict, enable: isStrict },
  };
  const running = await startServer({ ...options, config, log, alone: true });
  onTestFinished(() => running.stop(0));
  const expectHit = async (point: string, work: Promise<unknown>, error: object): Promise<void> => {
    if (isStrict) await expect(work).rejects.toMatchObject(error);
    else await work;
    expect(new Set(warned.splice(0))).toEqual(new Set(isStrict ? [] : [point]));
  };
  return { running, warned, expectHit };
}
