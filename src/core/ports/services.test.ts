import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { BrokerError } from '../errors.ts';
import type { NodeBus } from './node-bus.ts';
import { LOCAL_PLACEMENT, ON_CONTROLLER, type Placement, type TargetHandlers } from './placement.ts';
import { json, TEXT, type AnswerCodec } from './service-codecs.ts';
import { declareService, type Call } from './services.ts';

class Refusal extends Error {}

const TEXT_OR_REFUSAL: AnswerCodec<string | undefined> = {
  encode: (text) => TEXT.encode(`+${text}`),
  encodeRefusal: (caught) => (caught instanceof Refusal ? TEXT.encode(`-${caught.message}`) : undefined),
  decode(bytes) {
    const text = TEXT.decode(bytes);
    if (text.startsWith('-')) throw new Refusal(text.slice(1));
    return text.slice(1);
  },
};
const DECLARATION = {
  name: 'greet',
  since: '0.9.0',
  request: json<string>(),
  answer: TEXT_OR_REFUSAL,
} as const;
const AT_NODE = {
  ...DECLARATION,
  target: 'node',
  timeoutMs: (_: string, asked: string) => (asked === 'one' ? 20 : 3),
} as const;
type Greeting = Call<string, string | undefined>;

const never = (): Promise<never> => new Promise(() => undefined);

/** The node `self`, and members that serve with these handlers. One without a handler lacks the service. */
function clusterOf(handlers: Record<string, ((name: string, from: string) => Promise<string>) | undefined>) {
  const service = declareService<Greeting>(AT_NODE);
  const members = new Set(['self', ...Object.keys(handlers)]);
  const served = new Map<string, Parameters<NodeBus['serve']>[1]>();
  const watchers = new Set<() => void>();
  const timeouts: number[] = [];
  const busOf = (self: string): NodeBus => ({
    self,
    label: self,
    members: () => [...members],
    watchMembers(seen) {
      watchers.add(seen);
      return () => watchers.delete(seen);
    },
    request(node, _service, body, timeoutMs) {
      timeouts.push(timeoutMs);
      const missing = new BrokerError('unavailable', 'No such service', { errorCode: 'missing-service' });
      return served.get(node)?.(body, self) ?? Promise.reject(missing);
    },
    serve(_service, answer) {
      served.set(self, answer);
      return () => served.delete(self);
    },
  });
  for (const [node, handler] of Object.entries(handlers)) if (handler) service.serve(busOf(node), handler);
  const leave = (node: string): void => {
    members.delete(node);
    for (const seen of watchers) seen();
  };
  return { service, bus: busOf('self'), leave, timeouts, watchers };
}

describe('a service of every node', () => {
  it("gives the caller an answer, the service's own refusal, or another error", async () => {
    const { service, bus, timeouts } = clusterOf({
      kind: async (name, from) => `${name} from ${from}`,
      rude: () => Promise.reject(new Refusal('Go away')),
      broken: () => Promise.reject(new BrokerError('limit', 'Too many')),
    });
    expect(await service.ask(bus, 'kind', 'ann')).toBe('ann from self');
    await expect(service.ask(bus, 'rude', 'ann')).rejects.toStrictEqual(new Refusal('Go away'));
    await expect(service.ask(bus, 'broken', 'ann')).rejects.toMatchObject({ kind: 'limit' });
    expect(timeouts).toEqual([20, 20, 20]);
  });

  it('counts the nodes that fail, lack it, leave or are no members as unreachable', async () => {
    const { service, bus, leave, timeouts } = clusterOf({
      kind: async (name) => name,
      rude: () => Promise.reject(new Refusal('Go away')),
      starting: undefined,
      frozen: never,
    });
    const asked = service.askAll(bus, 'ann', { nodes: [...bus.members(), 'gone'] });
    leave('frozen');
    expect(await asked).toEqual({ answers: new Map([['kind', 'ann']]), unreachable: 4 });
    expect(timeouts).toEqual([3, 3, 3, 3]);
  });

  it('takes a node without it for one that has answered, if it is optional', async () => {
    const { bus, watchers } = clusterOf({ plain: undefined });
    const service = declareService<Greeting>({ ...AT_NODE, isOptional: true });
    expect(await service.ask(bus, 'plain', 'ann')).toBeUndefined();
    expect(await service.askAll(bus, 'ann')).toEqual({ answers: new Map(), unreachable: 0 });
    expect(watchers.size).toBe(0);
  });

  it.each([true, false])(
    'stops waiting for a slow node only if the answers suffice: %s',
    async (suffices) => {
      const { service, bus, leave } = clusterOf({ kind: async (name) => name, slow: never });
      const clock = new ManualClock();
      const suffice = vi.fn(() => suffices);
      const ended = vi.fn();
      const asked = service.askAll(bus, 'ann', { nodes: bus.members(), patience: { clock, ms: 5, suffice } });
      void asked.then(ended);
      await new Promise(setImmediate);
      clock.advance(5);
      await new Promise(setImmediate);
      expect(suffice).toHaveBeenCalledExactlyOnceWith(['ann']);
      expect(ended).toHaveBeenCalledTimes(Number(suffices));
      leave('slow');
      expect(await asked).toEqual({ answers: new Map([['kind', 'ann']]), unreachable: 1 });
    },
  );
});

describe("a leader's service", () => {
  const service = declareService<Greeting>({ ...DECLARATION, target: 'leader' });

  it('runs on another node through its encodings, until that stops serving', async () => {
    let handlers: TargetHandlers | undefined;
    const placement: Placement = {
      ...LOCAL_PLACEMENT,
      isHere: () => false,
      serve(_name, given) {
        handlers = given;
        return () => (handlers = undefined);
      },
      call: (_name, _target, body, signal) =>
        handlers!.call!((body as () => Uint8Array)(), signal!, undefined as never),
    };
    const served = service.serve(placement, (name, signal) => {
      if (name === 'bob') throw new Refusal('Go away');
      return `${name} ${signal?.aborted}`;
    });
    expect(await served.ask(ON_CONTROLLER, 'ann', AbortSignal.abort())).toBe('ann true');
    await expect(served.ask({ key: 'k' }, 'bob')).rejects.toStrictEqual(new Refusal('Go away'));
    served.stop();
    expect(handlers).toBeUndefined();
  });

  it('throws the very error of its handler on the same node, where only the controller waits for the catalog', async () => {
    const refusal = new Refusal('Go away');
    const call = vi.fn(async () => 'here' as const);
    const served = service.serve({ ...LOCAL_PLACEMENT, call }, () => Promise.reject(refusal));
    await expect(served.ask({ key: 'k' }, 'ann')).rejects.toBe(refusal);
    expect(call).not.toHaveBeenCalled();
    await expect(served.ask(ON_CONTROLLER, 'ann')).rejects.toBe(refusal);
    expect(call).toHaveBeenCalledOnce();
  });
});
