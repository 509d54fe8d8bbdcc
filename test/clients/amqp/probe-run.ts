import { setTimeout as sleep } from 'node:timers/promises';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { PROBES } from './probes/index.ts';
import type { ProbeTools } from './probes/probe.ts';

/** Where a broker is: its port, and that of its management API. */
export interface ProbeTarget {
  readonly port: number;
  readonly managementPort: number;
  /** See the option of `RawAmqp.open`. */
  readonly lagMs: number;
  /** Lets time pass for the broker's messages and queues. */
  readonly pass: (ms: number) => Promise<void>;
}

/** RabbitMQ has no round trip that waits for its queues, and no clock that can be moved, so its probes wait in real time. */
export const IN_REAL_TIME = { lagMs: 400, pass: (ms: number): Promise<void> => sleep(ms) };

/** Runs one probe on connections of its own. */
export async function runProbe(
  name: string,
  { port, managementPort, lagMs, pass }: ProbeTarget,
): Promise<readonly string[]> {
  const probe = PROBES[name];
  if (probe === undefined) throw new Error(`no probe '${name}'`);
  const manage = async (method: string, path: string, input: unknown = {}): Promise<string> => {
    const answer = await fetch(`http://127.0.0.1:${String(managementPort)}/api/${path}`, {
      method,
      headers: {
        authorization: `Basic ${Buffer.from('guest:guest').toString('base64')}`,
        'content-type': 'application/json',
      },
      ...(method !== 'GET' && { body: JSON.stringify(input) }),
    });
    await answer.arrayBuffer();
    return `HTTP ${String(answer.status)}`;
  };
  const another: ProbeTools['another'] = (options) => RawAmqp.open(port, { ...options, lagMs });
  const one = await another();
  const wait = async (ms: number): Promise<void> => {
    await one.exchange('amq.direct', 'direct', { passive: true });
    await pass(ms);
  };
  try {
    return await probe(one, { port, another, manage, wait });
  } finally {
    await one.close();
  }
}
