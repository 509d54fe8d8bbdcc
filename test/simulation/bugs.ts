import type { OpenBroker } from '../../src/core/broker.ts';
import type { Journal } from '../../src/core/ports/journal.ts';
import type { FencedStream } from '../../src/journal/jetstream/stream.ts';
import type { SendOutcome } from '../../src/core/queue-types.ts';

/** Bugs that can be planted in a simulation, to show that it would find them. None of them is in the product. */
export const BUGS = [
  /** The journal's stream accepts a fenced leader's messages, and that leader does not check their sequences. */
  'no-fencing',
  /** The checkpoint stream accepts a fenced leader's messages. */
  'no-fencing-of-checkpoints',
  /** A send is confirmed before its entry is stored. */
  'confirmed-before-append',
  /** A leader answers from memory even after its node lease has ended. */
  'lease-not-checked',
  /** A new leader does not replay its predecessor's last entry. */
  'tail-not-replayed',
  /** A batch is written as several entries. */
  'torn-batch',
  /** A single replica's answer is trusted without a vote. */
  'replica-believed',
  /** A retried send is not deduplicated. */
  'tried-again-is-new',
] as const;
export type Bug = (typeof BUGS)[number];

/** Returns a proxy of the object with some members replaced. */
function replaced<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get: (_, key) => {
      const own = methods[key as keyof T];
      if (own !== undefined) return own;
      const value: unknown = Reflect.get(target, key, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
}

export function withBrokerBug(broker: OpenBroker, bug: Bug | undefined): OpenBroker {
  if (bug === 'confirmed-before-append') {
    return replaced(broker, {
      send: (messages, options) => {
        broker.send(messages, options).catch(() => undefined);
        return Promise.resolve(messages.map(() => ({ ok: true }) as SendOutcome));
      },
    });
  }
  if (bug === 'torn-batch') {
    return replaced(broker, {
      send: async (messages, options) => {
        const outcomes: SendOutcome[] = [];
        for (const message of messages) outcomes.push(...(await broker.send([message], options)));
        return outcomes;
      },
    });
  }
  return broker;
}

export function withStreamBug(stream: FencedStream, bug: Bug | undefined): FencedStream {
  if (bug === 'no-fencing') {
    return replaced(stream, {
      publish: async (subject, payload, expected) => {
        const seq = await stream.publish(subject, payload, expected);
        return expected.lastSeq === undefined ? seq : expected.lastSeq + 1;
      },
    });
  }
  return bug === 'replica-believed' ? replaced(stream, { mayDiffer: false }) : stream;
}

export function withJournalBug(journal: Journal, bug: Bug | undefined): Journal {
  if (bug !== 'tail-not-replayed') return journal;
  return replaced(journal, {
    replay: async (from, visit) => {
      let held: (() => void) | undefined;
      await journal.replay(from, (position, payload) => {
        held?.();
        held = () => visit(position, payload);
      });
    },
  });
}
