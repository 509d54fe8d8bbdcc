import { status } from '@grpc/grpc-js';
import { Agent, request } from 'node:http';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { GrpcLane } from '../../support/protocol-helpers/grpc-lane.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { scaled, seedOr } from '../../support/harness/switches.ts';
import { runClockFast } from '../../support/harness/turns.ts';
import { AckIds, grpcInput, IDS, METHODS, restInput, type RestInput } from './fuzz-requests.ts';

/*
 * Every request must get one of the API's answers. The server must never fail internally, hang or
 * stop serving.
 */
// Which calls succeed depends on how they interleave. With this many, enough methods succeed in every run.
/** Fewer calls would not reach most methods. */
const INPUTS = Math.max(3000, scaled(3000));
const SEED = seedOr(20261201);
/**
 * The number of inputs after which the server is replaced, because what they store stays in memory.
 */
const ROUND = 20_000;
const AT_ONCE = 32;
const RESOURCES_EVERY = 50;
const TIMEOUT_MS = 60_000 + INPUTS * 20;

/** The statuses that no client input may cause. */
const FAILURES: ReadonlySet<number> = new Set([status.UNKNOWN, status.INTERNAL, status.DATA_LOSS]);

let clock: ManualClock;
let server: RunningBroker;
let time: NodeJS.Timeout;
let ackIds: AckIds;

async function start(): Promise<void> {
  ackIds = new AckIds();
  server = await startServer({ connectors: ['gcp'], config: { store: { engine: 'memory' } }, clock });
  await makeResources();
}

/** Creates the missing resources. The first subscription gets messages in flight. */
async function makeResources(): Promise<void> {
  const lane = new RestLane();
  const call = (verb: string, resource: string, body: unknown): Promise<{ text: string }> =>
    lane.call({ verb, path: `/v1/projects/p/${resource}`, body: Buffer.from(JSON.stringify(body)) });
  for (const id of IDS) {
    await call('PUT', `topics/${id}`, {});
    await call('PUT', `subscriptions/${id}`, { topic: `projects/p/topics/${id}` });
    await call('PUT', `snapshots/${id}`, { subscription: `projects/p/subscriptions/${id}` });
    const definition = 'syntax = "proto3"; message M { string a = 1; }';
    await call('POST', `schemas?schemaId=${id}`, { type: 'PROTOCOL_BUFFER', definition });
  }
  const [first = ''] = IDS;
  await call('POST', `topics/${first}:publish`, { messages: [{ data: 'YQ==' }, { data: 'Yg==' }] });
  const pulled = await call('POST', `subscriptions/${first}:pull`, {
    maxMessages: 10,
    returnImmediately: true,
  });
  lane.close();
  const { receivedMessages = [] } = JSON.parse(pulled.text) as {
    receivedMessages?: readonly { ackId: string }[];
  };
  if (receivedMessages.length > 0) ackIds.ids = receivedMessages.map(({ ackId }) => ackId);
}

beforeEach(async () => {
  clock = new ManualClock();
  // Advance the clock quickly, so that the waits of requests end soon.
  time = runClockFast(clock, { stepMs: 1000, everyMs: 5 });
  await start();
});
afterEach(async () => {
  await server.stop(0);
  clearInterval(time);
});

async function tryAll<Lane extends { close(): void }>(
  open: () => Lane,
  tryOne: (lane: Lane, at: number) => Promise<void>,
): Promise<void> {
  let at = 0;
  while (at < INPUTS) {
    const end = Math.min(INPUTS, at + ROUND);
    const lanes = Array.from({ length: AT_ONCE }, open);
    await Promise.all(
      lanes.map(async (lane) => {
        while (at < end) {
          // Recreate the resources that earlier inputs deleted or broke.
          if (at % RESOURCES_EVERY === 0) await makeResources();
          await tryOne(lane, at++);
        }
      }),
    );
    for (const lane of lanes) lane.close();
    await server.stop(0);
    await start();
  }
}

class RestLane {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });

  call({ verb, path, body }: RestInput): Promise<{ code: number; text: string }> {
    return new Promise((resolve, reject) => {
      const call = request(`${urlOf(server, 'gcp')}${path}`, { method: verb, agent: this.#agent });
      call.on('error', (error) => {
        // By this clock a connection is idle for too long after 375 ms. A request that breaks connections breaks the new one too.
        if (call.reusedSocket) resolve(this.call({ verb, path, body }));
        else reject(error);
      });
      call.on('response', (response) => {
        const read: Buffer[] = [];
        response.on('data', (bytes: Buffer) => read.push(bytes));
        response.on('end', () =>
          resolve({ code: response.statusCode ?? 0, text: Buffer.concat(read).toString() }),
        );
      });
      call.end(body);
    });
  }

  close(): void {
    this.#agent.destroy();
  }
}

it(
  `${INPUTS} calls over gRPC end with a status of the API (seed ${SEED})`,
  async () => {
    const random = randomFrom(SEED);
    const codes = new Map<number, number>();
    const succeeded = new Set<string>();
    await tryAll(
      () => new GrpcLane(urlOf(server, 'gcp')),
      async (lane, at) => {
        // The methods are used round-robin, so that even a short run covers all of them.
        const input = grpcInput(METHODS[at % METHODS.length] as (typeof METHODS)[number], random, ackIds);
        const { code, details } = await lane.call(input.path, input.payloads);
        codes.set(code, (codes.get(code) ?? 0) + 1);
        if (code === 0) succeeded.add(input.path);
        const sent = input.payloads.map((payload) => payload.toString('hex')).join(' ');
        const where = `${at} of seed ${SEED}: ${input.path} ${sent} -> ${code} ${details}`;
        expect(FAILURES.has(code), where).toBe(false);
        expect(code, where).toBeGreaterThanOrEqual(0);
        expect(details === '', where).toBe(code === 0);
      },
    );
    console.log(`gRPC, seed ${SEED}:`, Object.fromEntries(codes), `${succeeded.size} methods`);
    // A method that never succeeds is not really being tested.
    expect(succeeded.size).toBeGreaterThan(METHODS.length * 0.75);
  },
  TIMEOUT_MS,
);

it(
  `${INPUTS} requests over REST are answered as Google's API does (seed ${SEED})`,
  async () => {
    const random = randomFrom(SEED);
    const codes = new Map<number, number>();
    await tryAll(
      () => new RestLane(),
      async (lane, at) => {
        const input = restInput(random, ackIds);
        const { code, text } = await lane.call(input);
        codes.set(code, (codes.get(code) ?? 0) + 1);
        const where = `${at} of seed ${SEED}: ${input.verb} ${input.path} ${String(input.body?.toString('base64'))} -> ${code} ${text}`;
        expect(code, where).not.toBe(500);
        expect(code, where).not.toBe(501);
        const answer = JSON.parse(text) as { error?: { code: number } };
        expect(code === 200 ? undefined : code, where).toBe(answer.error?.code);
      },
    );
    console.log(`REST, seed ${SEED}:`, Object.fromEntries(codes));
    expect(codes.get(200)).toBeGreaterThan(INPUTS / 10);
  },
  TIMEOUT_MS,
);
