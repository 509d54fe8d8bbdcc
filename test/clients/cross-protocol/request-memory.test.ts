import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { BodyBudget, BUDGET_LIMITS } from '../../../src/base/body-budget.ts';
import { contentFrames, methodFrame } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { grpcMessage, openHttp, openHttp2, sendHttp } from '../../support/protocol-helpers/raw-requests.ts';
import { startServer } from '../../support/broker/server.ts';

const MIB = 1024 * 1024;
/** More than the whole budget, so that a second such body cannot fit. */
const HALF = Buffer.alloc(2.5 * MIB, ' ');

const clock = new ManualClock(Date.now());
let server: RunningBroker;
let budget: BodyBudget;
const port = (name: string): number => server.address(name).port;
const held = () => expect.poll(() => budget.heldBytes, { interval: 5, timeout: 20_000 });

beforeAll(async () => {
  server = await startServer({
    clock,
    alone: true,
    config: {
      requests: { memoryMaxBytes: 2 * MIB },
      store: { engine: 'memory' },
      connectors: { amqp: { managementEnable: true, managementPort: 0 } },
    },
  });
  const claim = vi.spyOn(BodyBudget.prototype, 'claim');
  await (await fetch(`http://127.0.0.1:${port('native-rest')}/ping`)).text();
  budget = claim.mock.contexts[0] as BodyBudget;
  claim.mockRestore();
});
afterAll(() => server.stop(0));
afterEach(() => clock.advance(BUDGET_LIMITS.sweepMs));

/** A request of which half has been sent. */
interface HalfSent {
  readonly answer: Promise<string>;
  abort(): void;
}

const http =
  (name: string, line: string, headers = {}) =>
  (): HalfSent => {
    const { stream, answer } = openHttp(port(name), line, 2 * HALF.length, headers);
    stream.write(HALF);
    return { answer, abort: () => stream.destroy() };
  };
const http2 =
  (name: string, path: string, bytes: Buffer, headers = {}) =>
  (): HalfSent => {
    const { stream, answer } = openHttp2(port(name), path, headers);
    stream.write(bytes);
    return { answer, abort: () => stream.destroy() };
  };
const webSocket = (): HalfSent => {
  const socket = new WebSocket(`ws://127.0.0.1:${port('native-rest')}/send/stream`).on(
    'error',
    () => undefined,
  );
  socket.on('open', () => socket.send(HALF, { fin: false }));
  return {
    answer: once(socket, 'close').then(([code]) => `close ${String(code)}`),
    abort: () => socket.terminate(),
  };
};
const halfMessage = grpcMessage(Buffer.concat([HALF, HALF])).subarray(0, HALF.length);
const nativeRest = http('native-rest', 'POST /queue/send');

async function holding(begin: () => HalfSent): Promise<HalfSent> {
  await held().toBe(0);
  const request = begin();
  await held().toBeGreaterThan(HALF.length - 100);
  return request;
}

describe.each([
  ['native REST', nativeRest, /^503 .*REQUESTS_MEMORY_MAX_BYTES/s],
  ['a native WebSocket', webSocket, /^close 1013/],
  [
    'native gRPC',
    http2('native-grpc', '/kubemq.kubemq/SendEvent', halfMessage),
    /^grpc 14 .*REQUESTS_MEMORY/,
  ],
  [
    'a whole gRPC message whose call is not ended',
    http2('native-grpc', '/kubemq.kubemq/SendEvent', grpcMessage(HALF)),
    /^grpc 14 /,
  ],
  ['a native gRPC stream', http2('native-grpc', '/kubemq.kubemq/QueuesUpstream', halfMessage), /^grpc 14 /],
  ['Pub/Sub gRPC', http2('gcp', '/google.pubsub.v1.Publisher/Publish', halfMessage), /^grpc 14 /],
  ['Pub/Sub REST', http('gcp', 'POST /v1/projects/p/topics/t:publish'), /^503 .*UNAVAILABLE/],
  [
    'Pub/Sub REST over HTTP/2',
    http2('gcp', '/v1/projects/p/topics/t:publish', HALF, { 'content-type': 'application/json' }),
    /^503 .*UNAVAILABLE/,
  ],
  ['SQS', http('aws', 'POST /', { 'x-amz-target': 'AmazonSQS.SendMessage' }), /^503 .*ServiceUnavailable/],
  ['the management API', http('amqp-management', 'POST /api/definitions'), /^503 .*REQUESTS_MEMORY/],
  ['the admin API', http('api', 'POST /api/v1/queues/q/messages'), /^503 .*REQUESTS_MEMORY/],
])('a half-sent body on %s', (_, begin, retryable) => {
  it('gets a retryable error while another port holds the budget', async () => {
    await holding(nativeRest);
    expect(await begin().answer).toMatch(retryable);
  });

  it('is freed when its client gives up', async () => {
    (await holding(begin)).abort();
    await held().toBe(0);
  });

  it('gives way to another request once it has stalled', async () => {
    const stalled = await holding(begin);
    clock.advance(BUDGET_LIMITS.slowMs);
    expect(await sendHttp(port('native-rest'), 'GET /ping', HALF)).toMatch(/^200 /);
    expect(await stalled.answer).toMatch(retryable);
    await held().toBe(0);
  });
});

describe('while a large body holds the budget', () => {
  it('small requests are served, also those that come in pieces', async () => {
    await holding(nativeRest);
    expect(await sendHttp(port('native-rest'), 'GET /ping', HALF.subarray(0, 900_000))).toMatch(/^200 /);
  });

  const publish = Buffer.concat([
    methodFrame(1, 'basic.publish', {
      ticket: 0,
      exchange: '',
      routingKey: 'q',
      mandatory: false,
      immediate: false,
    }),
    contentFrames(1, Buffer.concat([HALF, HALF])),
  ]);
  const publisher = async (): Promise<RawAmqp> => {
    const raw = await RawAmqp.open(port('amqp'));
    onTestFinished(() => raw.close());
    await raw.call(1, 'confirm.select', { nowait: false });
    return raw;
  };

  it('AMQP publishers wait, and are all confirmed afterwards', async () => {
    const publishers = [await publisher(), await publisher(), await publisher()];
    const wait = vi.spyOn(budget, 'wait');
    const holder = await holding(nativeRest);
    for (const raw of publishers) raw.write(publish);
    await expect
      .poll(() => new Set(wait.mock.calls.map(([claim]) => claim)).size, { timeout: 20_000 })
      .toBe(3);
    expect(budget.heldBytes).toBeLessThan(HALF.length + 1.5 * MIB);
    holder.abort();
    for (const raw of publishers) expect(await raw.answer(20_000)).toMatch(/^basic.ack/);
    await held().toBe(0);
  });

  it('an AMQP publisher that stalls in a body is closed in time', async () => {
    await held().toBe(0);
    const raw = await publisher();
    raw.write(publish.subarray(0, HALF.length));
    await held().toBeGreaterThan(HALF.length - 1000);
    clock.advance(BUDGET_LIMITS.stalledMs + BUDGET_LIMITS.sweepMs);
    expect(await raw.answer()).toMatch(/^CONN 506 /);
    expect(budget.heldBytes).toBe(0);
  });
});
