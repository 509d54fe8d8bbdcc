import type { OpenBroker } from '../../src/core/broker.js';
import type { Journal } from '../../src/core/ports/journal.js';
import type { FencedStream } from '../../src/journal/jetstream/stream.js';
import type { SendOutcome } from '../../src/core/queue-types.js';

/** Mistakes that a simulation can be told to make, to show that it would find them. None of them is in the product. */
export const BUGS = [
  /** The stream takes what a deposed owner writes, and he does not look where it was stored. */
  'no-fencing',
  /** The stream of checkpoints does. */
  'no-fencing-of-checkpoints',
  /** A send is confirmed before its entry is stored. */
  'confirmed-before-append',
  /** An owner answers from memory whether or not its lease has ended. */
  'lease-not-checked',
  /** A new owner begins without the last entry of the one before. */
  'tail-not-replayed',
  /** A batch goes out in several entries. */
  'torn-batch',
  /** Whatever one replica shows is taken for what was stored. */
  'replica-believed',
  /** A send that is tried again is another message. */
  'tried-again-is-new',
] as const;
export type Bug = (typeof BUGS)[number];

/** The same object with some methods of it replaced. */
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
