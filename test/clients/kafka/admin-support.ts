import { Readable } from 'node:stream';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { batchOf } from './kafka-server.ts';

/** The admin API's routes for topics and groups. */
export class KafkaAdminApi extends AdminApi {
  async topic(name: string, partitions = 1, configs: Record<string, string> = {}): Promise<void> {
    await this.create('kafka-topic', { name, partitions, configs });
  }

  async publish(name: string, body: string, properties: Record<string, string> = {}, more: object = {}) {
    const path = `${pathOf('kafka-topic', name)}/publish`;
    return (await this.call<Json<'PublishResult'>>('POST', path, { body, properties, ...more })).messageId;
  }

  records(name: string, query: object = {}): Promise<Json<'RecordPage'>> {
    return this.call('POST', `${pathOf('kafka-topic', name)}/records`, query);
  }

  async values(name: string, query: object = {}): Promise<string[]> {
    return (await this.records(name, query)).records.map(({ body }) => body);
  }

  detail(kind: 'topic' | 'group', name: string): Promise<Json<'ResourceDetail'>> {
    return this.call('GET', pathOf(`kafka-${kind}`, name));
  }

  reset(group: string, body: object): Promise<Json<'OffsetReset'>> {
    return this.call('POST', `${pathOf('kafka-group', group)}/reset-offsets`, body);
  }
}

let producers = 0;

/** Writes a transaction into partition 0, and leaves it open unless `end` is given. */
export async function transact(
  { broker }: RunningBroker,
  topic: string,
  values: readonly string[],
  end?: 'commit' | 'abort',
) {
  const producer = { producerId: ++producers, producerEpoch: 0 };
  const common = { channel: channelOf(topic), maxTime: -1, firstSequence: 0, clientId: '', ...producer };
  const body = batchOf(values, { ...producer, baseSequence: 0, isTransactional: true });
  await broker.batches.append({ ...common, kind: 'transactional', count: values.length, body });
  if (end !== undefined)
    await broker.batches.append({ ...common, kind: end, count: 1, body: new Uint8Array(0) });
}

/** Runs a command of the CLI in this process. */
export async function cli(
  running: RunningBroker,
  args: string | readonly string[],
  { input = '', signal, seen }: { input?: string; signal?: AbortSignal; seen?: (out: string) => void } = {},
) {
  let [out, error] = ['', ''];
  const code = await runProgram(typeof args === 'string' ? args.split(' ') : args, {
    environment: { POLYMQ_API: urlOf(running, 'api') },
    out(text) {
      out += text;
      seen?.(out);
    },
    error: (text) => (error += text),
    input: () => Readable.from([Buffer.from(input)]),
    clock: new SystemClock(),
    ...(signal && { interruption: () => signal }),
  });
  return { code, out, error };
}
