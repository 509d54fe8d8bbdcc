import { BrokerError } from '../../../core/errors.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import { requeue, type Nack } from '../../../core/lease-ends.ts';
import type { ChannelHost, SettledToken, Settling } from '../channel/host.ts';
import type { ChannelName } from '../../../core/channel-name.ts';

const REMOVALS = ['ack', 'reject'] as const;

type Context = Pick<ChannelHost, 'broker' | 'faults' | 'placement'>;

function groupedBy(
  tokens: readonly SettledToken[],
  keyOf: (queue: ChannelName) => unknown,
): readonly (readonly SettledToken[])[] {
  if (tokens.every(({ channel }) => channel === tokens[0]?.channel)) return [tokens];
  const groups = new Map<unknown, SettledToken[]>();
  for (const token of tokens) {
    const key = keyOf(token.channel);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [token]);
    else group.push(token);
  }
  return [...groups.values()];
}

/** The broker trims a queue to its length limit after each run of its tokens, so several runs could reorder its dead letters. */
function groupedByQueue(tokens: readonly SettledToken[]): readonly SettledToken[] {
  return groupedBy(tokens, (queue) => queue).flat();
}

/** Collects the settlements of one tick, so that each kind takes one call to the broker. */
export class Settlements {
  readonly #context: Context;
  readonly #onFailure: (caught: unknown) => void;
  readonly #removals: Record<'ack' | 'reject', SettledToken[]> = { ack: [], reject: [] };
  /** Grouped by their cause, their delay and their place. */
  #requeues: Map<string, { readonly nack: Nack; readonly tokens: SettledToken[] }> | undefined;
  #count = 0;
  /** Those that a request through another node could overtake, and deliveries that never reached the client. */
  readonly #unanswered = new Map<Promise<unknown>, readonly SettledToken[]>();
  #flushesSoon = false;
  /** Counted since the connection opened. */
  settled = 0;

  constructor(context: Context, onFailure: (caught: unknown) => void) {
    this.#context = context;
    this.#onFailure = onFailure;
  }

  add(token: SettledToken, how: Settling): void {
    this.#count++;
    if (typeof how === 'string') {
      this.#removals[how].push(token);
      return;
    }
    this.#requeues ??= new Map();
    const key = `${how.cause} ${'counting' in how ? how.counting : ''} ${how.delayMs ?? 0} ${how.to}`;
    const group = this.#requeues.get(key) ?? { nack: how, tokens: [] };
    group.tokens.push(token);
    this.#requeues.set(key, group);
  }

  /** For a settlement that is added outside a read from the socket. */
  flushSoon(): void {
    if (this.#flushesSoon) return;
    this.#flushesSoon = true;
    queueMicrotask(() => {
      this.#flushesSoon = false;
      this.flush();
    });
  }

  done(where: (token: SettledToken) => boolean): Promise<unknown> | undefined {
    const answers = [...this.#unanswered].flatMap(([answer, tokens]) => (tokens.some(where) ? answer : []));
    return answers.length === 0 ? undefined : Promise.all(answers);
  }

  flush(): void {
    if (this.#count === 0) return;
    this.settled += this.#count;
    this.#count = 0;
    for (const how of REMOVALS) {
      const tokens = this.#removals[how];
      if (tokens.length === 0) continue;
      this.#removals[how] = [];
      const { faults } = this.#context;
      if (how === 'ack' && faults?.isActive === true) this.#acknowledgeWith(faults, tokens);
      else this.#settle(tokens, how);
    }
    const requeues = this.#requeues;
    if (requeues === undefined) return;
    this.#requeues = undefined;
    for (const { nack, tokens } of requeues.values()) this.#settle(groupedByQueue(tokens), nack);
  }

  #acknowledgeWith({ calls }: Faults, tokens: readonly SettledToken[]): void {
    const acknowledge = async (): Promise<void> => this.#settle(tokens, 'ack');
    calls.acknowledge(tokens, acknowledge, { isUnanswered: true }).catch((fault: unknown) => {
      this.#onFailure(fault);
      // The channel has forgotten these deliveries, so closing it does not requeue them.
      this.#settle(tokens, requeue('disconnected'));
    });
  }

  /** Each partition gets a call of its own, so that its trouble affects only the channels that hold its messages. */
  #settle(all: readonly SettledToken[], how: Settling): void {
    const { broker, placement } = this.#context;
    const { isPartitioned } = placement;
    const settlement = typeof how === 'string' ? { kind: how } : how;
    const isUnseen = typeof how !== 'string' && (how.cause === 'unsent' || how.cause === 'recalled');
    for (const tokens of isPartitioned
      ? groupedBy(all, (queue) => placement.partitionOf({ queue }))
      : [all]) {
      // The outcomes are ignored: a refused token means that the message was purged or its queue was deleted.
      const answered = broker.settle({ tokens, settlement }).catch((caught: unknown) => {
        const error = BrokerError.from(caught);
        if (error.kind !== 'lease-lost') this.#onFailure(caught);
        else for (const owner of new Set(tokens.map((one) => one.owner))) owner?.onDeliveriesLost(error);
      });
      if (!isUnseen && !isPartitioned) continue;
      this.#unanswered.set(answered, tokens);
      void answered.then(() => this.#unanswered.delete(answered));
    }
  }
}
