import { describe, expect, it } from 'vitest';
import { event, Inbox, listen, reply, request, service, text } from '../../../test/support/core/live.ts';
import { ManualClock } from '../../base/clock.ts';
import type { ChannelName } from '../channel-name.ts';
import type { LivePeerHandlers, LivePeers } from '../ports/live-peers.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveService } from './live-service.ts';
import type { LiveMessage, LiveRequest } from './types.ts';

const index = (): Promise<void> => new Promise(setImmediate);

/** Nodes joined by links that can be cut. A message arrives in the tick in which it is sent. */
class Net {
  readonly #nodes = new Map<string, LivePeerHandlers>();
  readonly #down = new Set<string>();
  readonly held: { arrive(): void; giveUp(): void }[] = [];
  #holds: string | undefined;
  sent = 0;

  peers(self: string): LivePeers {
    return {
      self,
      attach: (handlers) => {
        for (const [name, other] of this.#nodes) {
          // Like a coordinator, it notifies the nodes after the change.
          queueMicrotask(() => {
            other.joined(self);
            handlers.joined(name);
          });
        }
        this.#nodes.set(self, handlers);
      },
      send: (member, message) => {
        this.sent++;
        const to = this.#nodes.get(member);
        if (to === undefined || this.#down.has(member)) return Promise.reject(new Error('not there'));
        if (member === this.#holds) {
          return new Promise((resolve, reject) => {
            const arrive = (): void => {
              to.message(self, message);
              resolve();
            };
            this.held.push({ arrive, giveUp: () => reject(new Error('no answer')) });
          });
        }
        to.message(self, message);
        return Promise.resolve();
      },
    };
  }

  cut(member: string): void {
    this.#down.add(member);
  }

  mend(member: string): void {
    this.#down.delete(member);
  }

  /** Reports a membership change to only one node. */
  tell(node: string, change: 'joined' | 'left', member: string): void {
    this.#nodes.get(node)?.[change](member);
  }

  /** From now on, messages to the member are held back in `held`. */
  hold(member: string | undefined): void {
    this.#holds = member;
  }

  leave(member: string): void {
    this.#nodes.delete(member);
    for (const other of this.#nodes.values()) other.left(member);
  }
}

describe('several nodes', () => {
  async function cluster(): Promise<{ net: Net; clock: ManualClock; nodes: LiveService[] }> {
    const net = new Net();
    const clock = new ManualClock();
    const nodes = ['a', 'b.2', 'c'].map((name) => service({ clock, peers: net.peers(name) }).live);
    await new Promise(setImmediate);
    return { net, clock, nodes };
  }

  it('share events: every subscriber, and one member of a group over all of them', async () => {
    const { nodes } = await cluster();
    const [a, b, c] = nodes as [LiveService, LiveService, LiveService];
    const alone = [listen(a, 'x.*'), listen(b, 'x.1'), listen(b, 'x.1'), listen(c, 'y')];
    const group = [
      listen(a, 'x.1', 'g'),
      listen(b, 'x.1', 'g'),
      listen(b, 'x.1', 'g'),
      listen(c, 'x.1', 'g'),
    ];
    for (let i = 0; i < 12; i++) a.publish(event('x.1', String(i)));
    expect(alone.map(({ messages }) => messages.length)).toEqual([12, 12, 12, 0]);
    expect(group.map(({ messages }) => messages.length)).toEqual([3, 3, 3, 3]);
    expect(alone[1]?.bodies[11]).toBe('11');
  });

  it('answer requests of each other', async () => {
    const { nodes } = await cluster();
    const [a, b] = nodes as [LiveService, LiveService];
    b.serve({
      kind: 'commands',
      channel: 'c' as ChannelName,
      group: 'g',
      sink: {
        open: true,
        take: (asked) => b.reply(asked.replyTo, reply(`${asked.clientId} ${String(asked.timeoutMs)}`)),
      },
    });
    const answer = await a.request(request('c', { kind: 'commands', cache: { key: 'k', ttlMs: 1 } })).reply;
    expect(text(answer)).toBe('c 1000');
    expect(answer?.stamp).toBe(1n);
  });

  it('forget a node that leaves, and resend their subscriptions to one that missed an update', async () => {
    const { net, clock, nodes } = await cluster();
    const [a, b, c] = nodes as [LiveService, LiveService, LiveService];
    const atB = listen(b, 'x', 'g');
    net.cut('a');
    const atC = listen(c, 'x', 'g');
    await new Promise(setImmediate);
    a.publish(event('x', 'c is not known yet'));
    expect([atB.messages.length, atC.messages.length]).toEqual([1, 0]);
    net.mend('a');
    clock.advance(LIVE_LIMITS.resyncMs);
    for (let i = 0; i < 4; i++) a.publish(event('x'));
    expect(atC.messages.length).toBe(2);
    net.leave('b.2');
    for (let i = 0; i < 4; i++) a.publish(event('x'));
    expect(atC.messages.length).toBe(6);
  });

  it('exchange all subscriptions again after only one of them had dropped the other', async () => {
    const { net, nodes } = await cluster();
    const [a, b] = nodes as [LiveService, LiveService];
    const before = listen(b, 'x');
    net.tell('a', 'left', 'b.2');
    const meanwhile = listen(b, 'x.*');
    net.tell('a', 'joined', 'b.2');
    expect([a.publish(event('x')), a.publish(event('x.1'))]).toEqual([1, 1]);
    expect([before.messages.length, meanwhile.messages.length]).toEqual([1, 1]);
  });

  it('back off from a member that does not serve, send it everything once it does, and stop when closed', async () => {
    const { net, clock, nodes } = await cluster();
    const [a] = nodes as [LiveService];
    const atA = listen(a, 'x');
    net.tell('a', 'joined', 'late');
    net.tell('a', 'joined', 'never');
    const sentWithin = async (ms: number): Promise<number> => {
      net.sent = 0;
      for (let left = ms; left > 0; left -= LIVE_LIMITS.resyncMs) {
        await index();
        clock.advance(LIVE_LIMITS.resyncMs);
      }
      return net.sent;
    };
    expect(await sentWithin(20_000)).toBe(2 * 8);
    const late = service({ clock, peers: net.peers('late') }).live;
    await index();
    late.publish(event('x'));
    expect(atA.messages.length).toBe(1);
    a.close();
    expect(await sentWithin(20_000)).toBe(0);
  });

  it('correct the effect of an update that timed out and arrived after all', async () => {
    const { net, clock, nodes } = await cluster();
    const [a, b] = nodes as [LiveService, LiveService];
    const first = b.subscribe({ pattern: 'x', group: '', sink: new Inbox() });
    net.hold('a');
    first.cancel();
    net.hold(undefined);
    net.held[0]?.giveUp();
    await index();
    const second = listen(b, 'x');
    clock.advance(LIVE_LIMITS.resyncMs);
    net.held[0]?.arrive();
    a.publish(event('x'));
    expect(second.messages.length).toBe(1);
  });

  it('report when the others know of a subscription, and stop waiting after a timeout', async () => {
    const { net, clock, nodes } = await cluster();
    const [, b] = nodes as [LiveService, LiveService];
    expect(b.announced()).toBeUndefined();
    net.hold('a');
    const known: string[] = [];
    for (const pattern of ['x', 'y']) {
      listen(b, pattern);
      void b.announced()?.then(() => known.push(pattern));
    }
    await index();
    expect(known).toEqual([]);
    net.held[0]?.arrive();
    await index();
    expect(known).toEqual(['x']);
    clock.advance(LIVE_LIMITS.peerWaitMs);
    await index();
    expect(known).toEqual(['x', 'y']);
  });

  it('reroute the buffered messages of a member that left to its group only', async () => {
    const { nodes } = await cluster();
    const [a, b, c] = nodes as [LiveService, LiveService, LiveService];
    const stuck = Object.assign(new Inbox<LiveMessage>(), { open: false });
    const subscription = b.subscribe({ pattern: 'x', group: 'g', sink: stuck });
    const alone = listen(c, 'x');
    expect(a.publish(event('x', 'waits'))).toBe(2);
    const other = listen(c, 'x', 'g');
    subscription.cancel();
    expect([other.bodies, alone.bodies]).toEqual([['waits'], ['waits']]);
  });

  it("route a reply through a third node, and pass on a command's cache settings unchanged", async () => {
    const { nodes } = await cluster();
    const [a, b, c] = nodes as [LiveService, LiveService, LiveService];
    const sink = new Inbox<LiveRequest>();
    b.serve({ kind: 'commands', channel: 'c' as ChannelName, group: '', sink });
    const cache = { key: 'k', ttlMs: -1000 };
    const pending = a.request(request('c', { kind: 'commands', cache }));
    expect(sink.messages[0]?.cache).toEqual(cache);
    c.reply(sink.messages[0]?.replyTo ?? '', reply('by c'));
    expect(text(await pending.reply)).toBe('by c');
  });

  it('sum their channel stats without a silent node, and drop them on all nodes', async () => {
    const { net, clock, nodes } = await cluster();
    const [a, b, c] = nodes as [LiveService, LiveService, LiveService];
    const x = 'x' as ChannelName;
    const subscription = b.subscribe({ pattern: x, group: '', sink: new Inbox() });
    a.publish(event(x, 'one'));
    c.publish(event(x, 'three'));
    a.forget('events', x);
    const all = { channel: x, inMessages: 2, inBytes: 8, outMessages: 2, subscribers: 1 };
    for (const node of nodes) expect(await node.activityOfAll('events')).toMatchObject([all]);
    net.hold('c');
    const partly = a.activityOfAll('events');
    clock.advance(LIVE_LIMITS.peerWaitMs);
    expect(await partly).toMatchObject([{ inMessages: 1, outMessages: 2 }]);
    net.hold(undefined);
    subscription.cancel();
    a.forget('events', x);
    expect(await b.activityOfAll('events')).toEqual([]);
  });
});
