// Generates AMQP topologies, and compares the map's paths with the queues in which real dead letters arrive.
import { connect, type ConfirmChannel } from 'amqplib';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { seedOr } from '../../../support/harness/switches.ts';

const server = useServer({ connectors: ['amqp'], alone: true });

const KEYS = ['a', 'b', 'a.b'];
const HEADERS = [{}, { h: 'a' }, { h: 'b' }];
const EXCHANGES = ['x0', 'x1', 'x2', 'x3'];
const SINKS = ['q0', 'q1', 'q2'];

const exchangeName = fc.constantFrom(...EXCHANGES);
const key = fc.constantFrom(...KEYS);
const topologies = fc.record({
  exchanges: fc.array(
    fc.record({
      type: fc.constantFrom('direct', 'direct', 'topic', 'topic', 'fanout', 'headers', 'x-consistent-hash'),
      alternate: fc.option(exchangeName, { freq: 2, nil: undefined }),
    }),
    { minLength: EXCHANGES.length, maxLength: EXCHANGES.length },
  ),
  bindings: fc.array(
    fc.record({
      from: exchangeName,
      to: fc.constantFrom(...EXCHANGES, ...SINKS, ...SINKS),
      key: fc.constantFrom(...KEYS, '*', 'a.#', '#'),
    }),
    { minLength: 3, maxLength: 10 },
  ),
  /** Without `fixed`, a source gets its messages by the direct key `entry`, or by any key. */
  sources: fc.array(
    fc.record({
      exchange: exchangeName,
      fixed: fc.option(key, { freq: 2, nil: undefined }),
      entry: fc.option(key, { freq: 3, nil: undefined }),
    }),
    { minLength: 3, maxLength: 3 },
  ),
});
type Generated = typeof topologies extends fc.Arbitrary<infer T> ? T : never;

async function mapOf(query: string): Promise<Json<'Topology'>> {
  return (await (
    await fetch(`${urlOf(server(), 'api')}/api/v1/topology?${query}`)
  ).json()) as Json<'Topology'>;
}

async function declare(
  channel: ConfirmChannel,
  prefix: string,
  { exchanges, bindings }: Generated,
): Promise<void> {
  for (const [i, { type, alternate }] of exchanges.entries())
    await channel.assertExchange(prefix + EXCHANGES[i]!, type, {
      durable: false,
      ...(alternate && { alternateExchange: prefix + alternate }),
    });
  for (const sink of SINKS) await channel.assertQueue(prefix + sink);
  for (const { from, to, key: pattern } of bindings) {
    const { type } = exchanges[EXCHANGES.indexOf(from)]!;
    const table = type === 'headers' && pattern !== '#' ? { h: pattern.startsWith('a') ? 'a' : 'b' } : {};
    const bound = type === 'x-consistent-hash' ? '1' : pattern;
    if (SINKS.includes(to)) await channel.bindQueue(prefix + to, prefix + from, bound, table);
    else await channel.bindExchange(prefix + to, prefix + from, bound, table);
  }
}

/** Sends a message in every way that the source can get one, and rejects them all. */
async function rejectAll(
  channel: ConfirmChannel,
  prefix: string,
  name: string,
  source: Generated['sources'][number],
): Promise<void> {
  const { exchange, fixed, entry } = source;
  const queue = prefix + name;
  await channel.assertQueue(queue, {
    deadLetterExchange: prefix + exchange,
    ...(fixed && { deadLetterRoutingKey: fixed }),
  });
  await channel.assertExchange(`${queue}-in`, entry === undefined ? 'fanout' : 'direct', { durable: false });
  await channel.bindQueue(queue, `${queue}-in`, entry ?? '');
  for (const headers of HEADERS) {
    channel.sendToQueue(queue, Buffer.from(name), { headers });
    for (const one of KEYS) channel.publish(`${queue}-in`, one, Buffer.from(name), { headers });
  }
  await channel.waitForConfirms();
  for (let message; (message = await channel.get(queue));) channel.reject(message, false);
  await expect
    .poll(() => server().broker.queueStats(channelName(`amqp.default.${queue}`))?.inFlight, { interval: 2 })
    .toBe(0);
}

it(
  "draws the paths that a queue's dead letters take, and flags a queue that has none",
  { timeout: 120_000 },
  async () => {
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`, { noDelay: true });
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    const seen = { exact: 0, flagged: 0, arrived: 0 };
    let runs = 0;
    const property = fc.property(topologies, async (topology) => {
      const prefix = `t${++runs}-`;
      const idOf = (name: string): string => `amqp-queue:%2F/${prefix}${name}`;
      const pathsOf = (name: string) => mapOf(`paths=true&focus=${encodeURIComponent(idOf(name))}`);
      const has = ({ nodes }: Json<'Topology'>, name: string): boolean =>
        nodes.some(({ id }) => id === idOf(name));
      await declare(channel, prefix, topology);
      for (const [i, source] of topology.sources.entries()) await rejectAll(channel, prefix, `s${i}`, source);
      const sinks = await Promise.all(
        SINKS.map(async (name) => {
          const sink = channelName(`amqp.default.${prefix}${name}`);
          await server().broker.pendingDeadLetters(sink);
          const messages = await server().broker.peek(sink, 100);
          return {
            name,
            senders: messages.map(({ message }) => Buffer.from(message.body).toString()),
            paths: await pathsOf(name),
          };
        }),
      );
      for (const [i, { fixed, entry }] of topology.sources.entries()) {
        const source = `s${i}`;
        const paths = await pathsOf(source);
        const namesOf = (test: (sink: (typeof sinks)[number]) => boolean) =>
          sinks.filter(test).map(({ name }) => name);
        const drawn = namesOf(({ name }) => has(paths, name));
        const arrived = namesOf(({ senders }) => senders.includes(source));
        // Only then have the messages above had everything that can decide.
        const isExact =
          (fixed ?? entry) !== undefined && topology.exchanges.every(({ type }) => type !== 'headers');
        expect(drawn).toEqual(isExact ? arrived : expect.arrayContaining(arrived));
        expect(namesOf((sink) => has(sink.paths, source))).toEqual(drawn);
        expect(
          namesOf((sink) => sink.paths.nodes[0]?.deadLetterSources?.ids.includes(idOf(source)) === true),
        ).toEqual(drawn);
        const isFlagged = paths.nodes[0]?.problems.some(({ code }) => code === 'no-dead-letter-queue');
        expect(isFlagged).toBe(drawn.length === 0);
        seen.exact += Number(isExact);
        seen.flagged += Number(isFlagged);
        seen.arrived += arrived.length;
      }
    });
    await fc.assert(property, { numRuns: 25, seed: seedOr(122), endOnFailure: true });
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(10);
  },
);
