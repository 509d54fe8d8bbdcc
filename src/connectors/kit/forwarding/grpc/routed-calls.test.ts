import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../../base/clock.ts';
import { silentLog } from '../../../../base/log.ts';
import { channelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { FakePlacements } from '../../../../../test/support/cluster/fake-placement.ts';
import type { ServiceHandlers } from '../../../../transport/grpc/service-calls.ts';
import type { ServiceDefinition } from '../../../../transport/grpc/service-definition.ts';
import { GrpcError, status, type GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { CallMetadata } from '../../../../transport/grpc/handlers.ts';
import { NO_IDENTITY, type Identity } from '../../access/identity.ts';
import { RoutedCalls } from './index.ts';
import { ROUTED_LIMITS, type Bidi, type Unary } from './methods.ts';
import { encodeHead, joinRecords, Kind } from './records.ts';
import { LOCAL_PLACEMENT } from '../../../../core/ports/placement.ts';

const text = {
  encode: (value: string) => Buffer.from(value),
  decode: (bytes: Uint8Array) => {
    const value = Buffer.from(bytes).toString();
    if (value === 'over a limit') throw new GrpcError(status.INVALID_ARGUMENT, value);
    return value;
  },
};
const definition: ServiceDefinition = {
  ask: { path: '/t/ask', kind: 'unary', request: text, response: text },
  follow: { path: '/t/follow', kind: 'server-stream', request: text, response: text },
  talk: { path: '/t/talk', kind: 'bidi', request: text, response: text },
  stay: { path: '/t/stay', kind: 'bidi', request: text, response: text },
};
const LARGE = 'x'.repeat(3 * ROUTED_LIMITS.chunkBytes + 7);
const UNAVAILABLE = { code: status.UNAVAILABLE };

const turns = async (): Promise<void> => {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
};

/** A call of any kind as a transport has it, with a client that reads when it is told to. */
class ClientCall extends EventEmitter {
  metadata: CallMetadata = { peerName: 'peer', get: (name: string) => this.fields[name] };
  fields: Readonly<Record<string, string>> = {};
  request = 'first';
  readonly written: string[] = [];
  readonly unread: (() => void)[] = [];
  outcome: GrpcStatus | 'ok' | undefined;
  isPaused = false;

  write(message: string, accepted?: () => void): boolean {
    this.written.push(message);
    if (accepted !== undefined) this.unread.push(accepted);
    return true;
  }
  reply(message: string): void {
    this.write(message);
    this.end();
  }
  end(): void {
    this.outcome ??= 'ok';
  }
  fail(end: GrpcStatus): void {
    this.outcome ??= end;
  }
  cut(end: GrpcStatus): void {
    if (this.outcome !== undefined) return;
    this.fail(end);
    this.emit('cancelled');
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
}

type Served = Unary & Bidi & { readonly node: string; readonly heard: string[] };

/** The nodes `near` and `far`; `far` leads the routing target. Handlers only record their calls and those calls' events. */
async function twoNodes(identity: Identity = NO_IDENTITY, emptyAnswers = {}, repeatable: string[] = []) {
  const placements = new FakePlacements('far');
  const served: Served[] = [];
  const clock = new ManualClock();
  const state = { exists: true };
  const broker = { baseOf: channelName, queueStats: () => (state.exists ? {} : undefined) } as never;
  const start = async (node: string): Promise<{ routed: RoutedCalls; handlers: ServiceHandlers }> => {
    const handler = (call: Bidi): void => {
      const heard: string[] = [];
      call.on('cancelled', () => heard.push('cancelled'));
      if ('write' in call) {
        call.on('data', (request) => heard.push(request as string));
        for (const event of ['end', 'drain', 'close'] as const) call.on(event, () => heard.push(event));
      }
      served.push(Object.assign(call, { node, heard }) as Served);
    };
    const routed = new RoutedCalls({
      context: {
        placement: placements.placementOf(node),
        identity,
        log: silentLog,
        clock,
        ownBroker: broker,
      },
      name: 'test',
      metadata: ['carried'],
      refusal: (caught) => ({ ...UNAVAILABLE, details: BrokerError.from(caught).message }),
    });
    const targetOf = (request: string) => (request === 'nowhere' ? undefined : { queue: channelName('q') });
    const handlers = routed.wrap({
      definition,
      handlers: { ask: handler, follow: handler, talk: handler, stay: handler },
      targets: { ask: targetOf, follow: targetOf, talk: targetOf, stay: targetOf },
      following: { stay: (request: string, opening: string | undefined) => opening ?? `${request} again` },
      waiting: new Set(['ask']),
      repeatable: new Set(repeatable),
      emptyAnswers,
    });
    await routed.start();
    return { routed, handlers };
  };
  const nodes = { near: await start('near'), far: await start('far') };
  const call = async (method: string, more: Partial<ClientCall> = {}, node: 'near' | 'far' = 'near') => {
    const client = Object.assign(new ClientCall(), more);
    const count = served.length;
    nodes[node].handlers[method]?.(client as never);
    if (definition[method]?.kind === 'bidi') client.emit('data', client.request);
    await turns();
    return { client, server: served[count] as Served };
  };
  return { placements, served, state, nodes, call, clock };
}

it('leaves the handlers as they are on a single node', () => {
  const handlers = { ask: () => undefined };
  const routed = new RoutedCalls({ context: { placement: LOCAL_PLACEMENT }, name: 'test' } as never);
  expect(routed.wrap({ definition, handlers, targets: {} })).toBe(handlers);
});

describe('a unary call', () => {
  it('is served on its target’s leader, with the caller’s identity, however large it is', async () => {
    const { call } = await twoNodes();
    const fields = { authorization: 'a', carried: 'b', other: 'c' };
    const { client, server } = await call('ask', { request: LARGE, fields });
    expect([server.node, server.request === LARGE, server.metadata.peerName]).toEqual(['far', true, 'peer']);
    expect(Object.keys(fields).map((name) => server.metadata.get(name))).toEqual(['a', 'b', undefined]);
    server.reply('answer');
    await turns();
    expect([client.written, client.outcome]).toEqual([['answer'], 'ok']);
    expect((await call('ask', { request: 'nowhere' })).server.node).toBe('near');
  });

  it.each([
    [['ask'], ['far', 'near'], undefined],
    [[], ['far'], expect.objectContaining(UNAVAILABLE)],
  ])('whose leader stops is repeated only if it is in %j', async (repeatable, servers, outcome) => {
    const { call, nodes, placements, served } = await twoNodes(NO_IDENTITY, {}, repeatable);
    const { client } = await call('ask');
    placements.moveTo('near');
    nodes.far.routed.stop();
    await turns();
    expect(served.map(({ node }) => node)).toEqual(servers);
    expect(client.outcome).toEqual(outcome);
  });

  it('is refused with the status of a limit that the other node meets while decoding', async () => {
    const { client } = await (await twoNodes()).call('ask', { request: 'over a limit' });
    expect(client.outcome).toEqual({ code: status.INVALID_ARGUMENT, details: 'over a limit' });
  });

  it('ends with the status and the trailers of its handler', async () => {
    const { client, server } = await (await twoNodes()).call('ask');
    const trailers = [
      ['a-bin', Buffer.from([0, 255])],
      ['b', 'text'],
    ] as const;
    server.fail({ code: status.ABORTED, details: 'no', trailers });
    await turns();
    expect(client.outcome).toEqual({ code: status.ABORTED, details: 'no', trailers });
  });

  it('is cancelled with its client, and when it waits while that one’s node drains', async () => {
    const { call, nodes } = await twoNodes();
    const [gone, waiting] = [await call('ask'), await call('ask')];
    gone.client.emit('cancelled');
    expect([gone.server.heard, waiting.server.heard]).toEqual([['cancelled'], []]);
    nodes.near.routed.drain();
    expect(waiting.server.heard).toEqual(['cancelled']);
    expect(waiting.client.outcome).toMatchObject(UNAVAILABLE);
  });

  it('that waits gets its empty answer at a drain, when it has one', async () => {
    const { call, nodes } = await twoNodes(NO_IDENTITY, { ask: 'nothing' });
    const { client, server } = await call('ask');
    nodes.near.routed.drain();
    expect([client.written, client.outcome, server.heard]).toEqual([['nothing'], 'ok', ['cancelled']]);
  });

  it('waits for a current catalog, and is refused when there is none', async () => {
    const { call, placements, served } = await twoNodes();
    let refuse: (error: Error) => void = () => undefined;
    placements.current = new Promise((_, reject) => (refuse = reject));
    const { client } = await call('ask', { request: 'nowhere' });
    refuse(new BrokerError('unavailable', 'behind'));
    await turns();
    expect([served, client.outcome]).toEqual([[], { ...UNAVAILABLE, details: 'behind' }]);
  });

  it('is refused as unavailable when its node disconnects while the leader waits for the catalog', async () => {
    const { placements, served } = await twoNodes();
    const site = { queue: channelName('q') };
    const head = encodeHead({ path: '/t/ask', site, peerName: 'peer', connection: undefined, fields: {} });
    const request = joinRecords([Kind.head, head], [Kind.message, text.encode('first')]);
    const link = new AbortController();
    placements.current = turns().then(() => link.abort());
    const answer = placements.placementOf('near').call('test', site, request, link.signal);
    await expect(answer).rejects.toMatchObject({ kind: 'unavailable' });
    expect(served).toEqual([]);
  });

  it('leaves its node only when its token is good', async () => {
    const verify = (token: string): Promise<string> =>
      token === 'good' ? Promise.resolve('id') : NO_IDENTITY.verify(token);
    const { call } = await twoNodes({ ...NO_IDENTITY, required: true, verify });
    const nodeOf = async (token: string) =>
      (await call('ask', { metadata: { get: () => token } })).server.node;
    expect([await nodeOf(''), await nodeOf('bad'), await nodeOf('good')]).toEqual(['near', 'near', 'far']);
  });
});

describe('a stream', () => {
  it.each(['near', 'far'] as const)(
    'from the %s node keeps the order of requests and half-close',
    async (node) => {
      const { client, server } = await (await twoNodes()).call('talk', {}, node);
      server.pause();
      for (const request of ['', LARGE, 'last']) client.emit('data', request);
      client.emit('end');
      await turns();
      expect([server.node, server.heard, client.isPaused]).toEqual(['far', ['first'], true]);
      server.resume();
      await turns();
      expect([server.heard, client.isPaused]).toEqual([['first', '', LARGE, 'last', 'end'], false]);
      server.write('bye');
      server.end();
      await turns();
      client.emit('close');
      await turns();
      expect([client.written, client.outcome, server.heard.slice(5)]).toEqual([['bye'], 'ok', ['close']]);
    },
  );

  it('gives its handler the requests that were held when its client left', async () => {
    const { client, server } = await (await twoNodes()).call('talk', {}, 'far');
    server.pause();
    client.emit('data', 'last');
    for (const event of ['cancelled', 'close']) client.emit(event);
    server.resume();
    await turns();
    expect(server.heard.filter((one) => one !== 'drain')).toEqual(['first', 'last', 'cancelled', 'close']);
  });

  it('holds its handler back, and calls a message accepted when the client’s connection has it', async () => {
    const { client, server } = await (await twoNodes()).call('follow');
    const accepted: number[] = [];
    const room = ['small', LARGE, 'never'].map((message, i) => server.write(message, () => accepted.push(i)));
    await turns();
    expect([room, client.written.length, accepted]).toEqual([[true, false, false], 3, []]);
    client.unread.shift()?.();
    await turns();
    expect([accepted, server.heard]).toEqual([[0], []]);
    client.unread.shift()?.();
    client.emit('cancelled');
    await turns();
    expect([accepted, server.heard]).toEqual([
      [0, 1],
      ['drain', 'cancelled', 'close'],
    ]);
  });

  type Nodes = Awaited<ReturnType<typeof twoNodes>>;
  it.each<[string, (nodes: Nodes) => void]>([
    ['its target moves', ({ placements }) => placements.moveTo('near')],
    ['the link breaks', ({ placements }) => placements.breakStreams()],
    ['the client’s node drains', ({ nodes }) => nodes.near.routed.drain()],
    ['the serving node drains', ({ nodes }) => nodes.far.routed.drain()],
    ['the serving node stops', ({ nodes }) => nodes.far.routed.stop()],
  ])('ends with UNAVAILABLE when %s', async (_, happen) => {
    const nodes = await twoNodes();
    const { client, server } = await nodes.call('talk');
    happen(nodes);
    await turns();
    expect(client.outcome).toMatchObject(UNAVAILABLE);
    client.emit('close');
    await turns();
    expect([server.heard, nodes.placements.streamsServed]).toEqual([['first', 'cancelled', 'close'], 0]);
  });

  it.each<[string, 'near' | 'far', (nodes: Nodes) => void]>([
    ['its target moves to its own node', 'near', ({ placements }) => placements.moveTo('near')],
    ['its target moves away from its own node', 'far', ({ placements }) => placements.moveTo('near')],
    ['the link breaks', 'near', ({ placements }) => placements.breakStreams()],
  ])('that follows its leader stays open when %s, and loses no request', async (_, node, happen) => {
    const nodes = await twoNodes();
    const { client, server } = await nodes.call('stay', {}, node);
    server.pause();
    client.emit('data', 'unread');
    await turns();
    client.emit('data', 'on its way');
    happen(nodes);
    await turns();
    client.emit('data', 'during the move');
    client.emit('end');
    server.write('too late');
    nodes.clock.advance(ROUTED_LIMITS.followPauseMs);
    await turns();
    const next = nodes.served[1]!;
    next.write('welcome');
    await turns();
    expect(server.heard).toEqual(['first', 'cancelled', 'close']);
    expect(next.heard).toEqual(['first again', 'unread', 'on its way', 'during the move', 'end']);
    expect([client.written, client.outcome, client.isPaused]).toEqual([['welcome'], undefined, false]);
  });

  it('that follows its leader repeats its first request itself if a draining leader has refused that', async () => {
    const { call, nodes, placements, served, clock } = await twoNodes();
    nodes.far.routed.drain();
    await call('stay');
    placements.moveTo('near');
    clock.advance(ROUTED_LIMITS.followPauseMs);
    await turns();
    expect(served.map(({ node, heard }) => [node, ...heard])).toEqual([['near', 'first']]);
  });

  it('that follows its leader hands over the requests that its client’s node has read while it drains', async () => {
    const { call, nodes } = await twoNodes();
    const { client, server } = await call('stay');
    nodes.near.routed.drain();
    client.emit('data', 'last');
    await turns();
    expect([server.heard, client.outcome]).toMatchObject([['first', 'cancelled', 'last'], UNAVAILABLE]);
  });

  it('gives its client what is on the way when that one’s node drains', async () => {
    const { call, nodes } = await twoNodes();
    const { client, server } = await call('talk');
    nodes.near.routed.drain();
    server.write('leased');
    await turns();
    expect([client.written, client.outcome]).toMatchObject([['leased'], UNAVAILABLE]);
  });

  it('of the serving node’s own client ends when its target moves, but not for that when its channel is deleted', async () => {
    const { call, placements, state } = await twoNodes();
    const { client } = await call('follow', {}, 'far');
    state.exists = false;
    placements.moveTo('near');
    expect(client.outcome).toBeUndefined();
    state.exists = true;
    placements.moveTo('near');
    expect(client.outcome).toMatchObject(UNAVAILABLE);
  });
});
