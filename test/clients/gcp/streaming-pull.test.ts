import { create, toBinary } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { connect } from 'node:http2';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { StreamingPullRequestSchema } from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { useServer } from '../../support/broker/server.ts';
import { quietTurns, untilHeldBack } from '../../support/harness/turns.ts';
import {
  connectClients,
  elapse,
  eventually,
  passing,
  subscriptionName,
  topicName,
  type Clients,
} from './clients.ts';

const clock = new ManualClock(Date.now());
const server = useServer({ clock, connectors: ['gcp'], config: { store: { engine: 'memory' } } });
let clients: Clients;

beforeAll(() => {
  clients = connectClients(server().address('gcp').port);
});
afterAll(() => clients.close());

interface Response {
  readonly receivedMessages: readonly {
    readonly ackId: string;
    readonly message: { readonly data: Uint8Array };
  }[];
  readonly subscriptionProperties: unknown;
}

/** A raw StreamingPull call that records its responses. */
class Stream {
  readonly responses: Response[] = [];
  readonly ended: Promise<{ readonly code: number; readonly details: string } | undefined>;
  readonly #call = clients.subscriber.streamingPull();
  readonly #subscription: string;
  #keepAlives = 0;

  constructor(first: { readonly subscription: string }) {
    this.#subscription = first.subscription;
    this.#call.on('data', (response: Response) => this.responses.push(response));
    this.ended = new Promise((resolve) => {
      this.#call.on('error', (error: { code: number; details: string }) => resolve(error));
      this.#call.on('end', () => resolve(undefined));
    });
    this.write(first);
  }

  get messages(): Response['receivedMessages'] {
    return this.responses.flatMap((response) => response.receivedMessages);
  }

  get ackIds(): string[] {
    return this.messages.map(({ ackId }) => ackId);
  }

  get texts(): string[] {
    return this.messages.map(({ message }) => String(message.data));
  }

  write(request: object): void {
    this.#call.write(request);
  }

  end(): void {
    this.#call.end();
  }

  /**
   * Moves the clock by a second, and resolves when the deliveries that are due have arrived. The answer of the subscription's leader
   * follows its deliveries to this node, and the answer to a keep-alive follows this node's to the client.
   */
  async caughtUp(): Promise<void> {
    const channel = channelName(`gcp.sub.${this.#subscription.split('/').at(-1)}`);
    clock.advance(1000);
    await this.#keepAlive();
    for (let before = -1; before < this.messages.length;) {
      before = this.messages.length;
      await server().broker.refresh([channel]);
      await quietTurns(2);
      await this.#keepAlive();
    }
  }

  /** The stream's first response has no messages either. */
  async #keepAlive(): Promise<void> {
    const expected = 1 + ++this.#keepAlives;
    this.write({});
    await eventually(
      () => this.responses.filter((one) => one.receivedMessages.length === 0).length >= expected,
    );
  }

  async cancel(): Promise<void> {
    this.#call.cancel();
    await this.ended;
  }
}

let made = 0;
/** Makes a topic and subscription with `count` messages of `bytes`; returns the id. */
async function backlog(count: number, bytes = 2, options: object = {}): Promise<string> {
  const id = `stream-${made++}`;
  await clients.publisher.createTopic({ name: topicName(id) });
  await clients.subscriber.createSubscription({
    name: subscriptionName(id),
    topic: topicName(id),
    ...options,
  });
  await publish(id, count, bytes);
  return id;
}

async function publish(id: string, count: number, bytes = 2): Promise<void> {
  const perRequest = Math.max(1, Math.min(1000, Math.floor(8_000_000 / bytes)));
  for (let left = count; left > 0; left -= perRequest) {
    const messages = Array.from({ length: Math.min(left, perRequest) }, () => ({
      data: Buffer.alloc(bytes, 'x'),
    }));
    await clients.publisher.publish({ topic: topicName(id), messages });
  }
}

const open = (id: string, more: object = {}): Stream =>
  new Stream({ subscription: subscriptionName(id), streamAckDeadlineSeconds: 10, ...more });
const acknowledge = (id: string, ackIds: string[]) =>
  clients.subscriber.acknowledge({ subscription: subscriptionName(id), ackIds });

describe('StreamingPull', () => {
  it("sends the subscription's properties first, and with every response", async () => {
    const id = await backlog(0, 2, { enableMessageOrdering: true });
    const stream = open(id);
    await eventually(() => stream.responses.length === 1);
    await publish(id, 1);
    await eventually(() => stream.responses.length === 2);
    for (const { subscriptionProperties } of stream.responses) {
      expect(subscriptionProperties).toEqual({
        exactlyOnceDeliveryEnabled: false,
        messageOrderingEnabled: true,
      });
    }
    await stream.cancel();
  });

  it('answers keep-alives', async () => {
    const id = await backlog(0);
    const stream = open(id, { clientId: 'me', protocolVersion: 1 });
    await eventually(() => stream.responses.length === 1);
    stream.write({});
    await eventually(() => stream.responses.length === 2);
    expect(stream.messages).toEqual([]);
    await stream.cancel();
  });

  it('delivers messages that are published later', async () => {
    const id = await backlog(0);
    const stream = open(id);
    await eventually(() => stream.responses.length === 1);
    await publish(id, 1);
    await eventually(() => stream.messages.length === 1);
    await stream.cancel();
  });

  it('stays within max_outstanding_messages, and regains credit from every kind of ack and nack', async () => {
    const id = await backlog(10);
    const stream = open(id, { maxOutstandingMessages: 2 });
    await eventually(() => stream.messages.length === 2);
    await stream.caughtUp();
    expect(stream.messages).toHaveLength(2);
    await acknowledge(id, [stream.ackIds[0] ?? '']);
    await eventually(() => stream.messages.length === 3);
    stream.write({ ackIds: [stream.ackIds[1]] });
    await eventually(() => stream.messages.length === 4);
    stream.write({ modifyDeadlineAckIds: [stream.ackIds[2]], modifyDeadlineSeconds: [0] });
    await eventually(() => stream.messages.length === 5);
    await stream.caughtUp();
    expect(stream.messages).toHaveLength(5);
    await stream.cancel();
  });

  it('regains credit when leases expire', async () => {
    const id = await backlog(2);
    const stream = open(id, { maxOutstandingMessages: 1 });
    await eventually(() => stream.messages.length === 1);
    await elapse(clients, clock, 8_000);
    await stream.caughtUp();
    expect(stream.messages).toHaveLength(1);
    await passing(clock, () => stream.messages.length === 2);
    await stream.cancel();
  });

  it('stays within max_outstanding_bytes, but delivers a single larger message', async () => {
    const id = await backlog(6, 1000);
    const stream = open(id, { maxOutstandingBytes: 2500 });
    await stream.caughtUp();
    expect(stream.messages.length).toBeGreaterThanOrEqual(2);
    expect(stream.messages.length).toBeLessThanOrEqual(3);
    const before = stream.messages.length;
    await acknowledge(id, stream.ackIds);
    await eventually(() => stream.messages.length > before);
    await stream.cancel();

    const large = await backlog(2, 5000);
    const other = open(large, { maxOutstandingBytes: 100 });
    await other.caughtUp();
    expect(other.messages).toHaveLength(1);
    await acknowledge(large, other.ackIds);
    await eventually(() => other.messages.length === 2);
    await other.cancel();
  });

  it('has at most 1,000 messages outstanding, whatever the client asks for', async () => {
    const id = await backlog(2000);
    const stream = open(id, { maxOutstandingMessages: 5000 });
    await eventually(() => stream.messages.length === 1000);
    await stream.caughtUp();
    expect(stream.messages).toHaveLength(1000);
    await acknowledge(id, stream.ackIds);
    await eventually(() => stream.messages.length === 2000);
    await stream.cancel();
  });

  it('keeps responses below the size that plain gRPC clients accept', async () => {
    const id = await backlog(20, 1_000_000);
    const stream = open(id);
    await eventually(() => stream.messages.length === 20);
    for (const { receivedMessages } of stream.responses)
      expect(receivedMessages.length).toBeLessThanOrEqual(3);
    await stream.cancel();
  });

  it('applies a new deadline to later deliveries', async () => {
    const id = await backlog(1);
    const stream = open(id, { maxOutstandingMessages: 5 });
    await eventually(() => stream.messages.length === 1);
    await acknowledge(id, stream.ackIds);
    stream.write({ streamAckDeadlineSeconds: 60 });
    await publish(id, 1);
    await eventually(() => stream.messages.length === 2);
    await elapse(clients, clock, 58_000);
    await stream.caughtUp();
    expect(stream.messages).toHaveLength(2);
    clock.advance(1_500);
    await eventually(() => stream.messages.length === 3);
    await acknowledge(id, stream.ackIds.slice(2));
    await stream.cancel();
  });

  it('shares the messages between streams, each to one', async () => {
    const id = await backlog(0);
    const streams = [open(id), open(id), open(id)];
    await eventually(() => streams.every(({ responses }) => responses.length === 1));
    for (let i = 0; i < 30; i++) await publish(id, 10);
    await eventually(() => streams.reduce((sum, { messages }) => sum + messages.length, 0) === 300);
    for (const { messages } of streams) expect(messages.length).toBeGreaterThan(0);
    await Promise.all(streams.map((stream) => stream.cancel()));
  });

  it('keeps its leases when it ends, and other streams get its share', async () => {
    const id = await backlog(2);
    const stream = open(id);
    await eventually(() => stream.messages.length === 2);
    await stream.cancel();
    const other = open(id);
    await other.caughtUp();
    expect(other.messages).toEqual([]);
    await acknowledge(id, stream.ackIds);
    await publish(id, 1);
    await eventually(() => other.messages.length === 1);
    await other.cancel();
  });

  it('ends with the client', async () => {
    const id = await backlog(0);
    const stream = open(id);
    await eventually(() => stream.responses.length === 1);
    stream.end();
    expect(await stream.ended).toBeUndefined();
  });

  it('ends NOT_FOUND with its subscription', async () => {
    const id = await backlog(0);
    const stream = open(id);
    await eventually(() => stream.responses.length === 1);
    await clients.subscriber.deleteSubscription({ subscription: subscriptionName(id) });
    expect(await stream.ended).toMatchObject({
      code: status.NOT_FOUND,
      details: `Resource not found (resource=${id}).`,
    });
  });

  const invalid = { code: status.INVALID_ARGUMENT };
  it.each([
    ['no deadline', { streamAckDeadlineSeconds: 0 }, invalid],
    ['a deadline of 5', { streamAckDeadlineSeconds: 5 }, invalid],
    ['a deadline of 601', { streamAckDeadlineSeconds: 601 }, invalid],
    ['no subscription', { subscription: '' }, invalid],
    ['a missing subscription', { subscription: subscriptionName('missing') }, { code: status.NOT_FOUND }],
    ['lists of different length', { modifyDeadlineSeconds: [10] }, invalid],
    ['a malformed ack id', { ackIds: ['garbage'] }, invalid],
  ])('refuses a first request with %s', async (_, more, expected) => {
    const id = await backlog(0);
    expect(await open(id, more).ended).toMatchObject(expected);
  });

  it.each([
    ['the subscription', { subscription: subscriptionName('x') }],
    ['max_outstanding_messages', { maxOutstandingMessages: 5 }],
    ['max_outstanding_bytes', { maxOutstandingBytes: 5 }],
    ['client_id', { clientId: 'x' }],
    ['a bad deadline', { streamAckDeadlineSeconds: 5 }],
    ['a negative deadline', { modifyDeadlineAckIds: ['AAAA'], modifyDeadlineSeconds: [-1] }],
  ])('refuses a later request with %s', async (_, request) => {
    const id = await backlog(0);
    const stream = open(id);
    await eventually(() => stream.responses.length === 1);
    stream.write(request);
    expect(await stream.ended).toMatchObject(invalid);
  });

  it('does not fill memory when the client does not read', async () => {
    const id = await backlog(64, 1_000_000);
    // Google's clients always read ahead, so this test uses a raw HTTP/2 stream.
    const session = connect(`http://127.0.0.1:${server().address('gcp').port}`);
    const call = session.request({
      ':method': 'POST',
      ':path': '/google.pubsub.v1.Subscriber/StreamingPull',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    call.pause();
    const first = { subscription: subscriptionName(id), streamAckDeadlineSeconds: 60 };
    const message = toBinary(StreamingPullRequestSchema, create(StreamingPullRequestSchema, first));
    call.write(Buffer.concat([Uint8Array.of(0, 0, 0, 0, message.length), message]));
    const inFlight = () => server().broker.queueStats(channelName(`gcp.sub.${id}`))?.inFlight ?? 0;
    await eventually(() => inFlight() > 0);
    const roundTrip = async (): Promise<void> => {
      await server().broker.refresh([channelName(`gcp.sub.${id}`)]);
      await new Promise((resolve) => session.ping(resolve));
    };
    await untilHeldBack(inFlight, roundTrip);
    clock.advance(1000);
    await untilHeldBack(inFlight, roundTrip);
    expect(inFlight()).toBeLessThan(20);
    call.resume();
    await eventually(() => inFlight() === 64, 60_000);
    session.destroy();
  });
});
