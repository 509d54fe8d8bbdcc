import type { Broker } from '../../../core/broker-api.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendResult } from '../../../core/queue-types.ts';
import type { Entity } from '../entities/entity.ts';

const BATCH = { messagesMax: 1_000, bytesMax: 1024 * 1024 } as const;

interface Batch {
  readonly broker: Broker;
  readonly entity: Entity;
  readonly sends: OutgoingMessage[];
  readonly answers: { resolve(result: SendResult): void; reject(error: unknown): void }[];
  bytes: number;
}

/** Messages that one client sends to one queue in one read share a call to the core. Each is accepted or refused by itself. */
export class SingleSends {
  #open: Batch | undefined;

  send(broker: Broker, entity: Entity, message: OutgoingMessage): Promise<SendResult> {
    const bytes = message.body.length + (message.origin?.bytes.length ?? 0);
    const batch = this.#batchFor(broker, entity, bytes);
    batch.bytes += bytes;
    batch.sends.push(message);
    return new Promise((resolve, reject) => batch.answers.push({ resolve, reject }));
  }

  /** Call it before any other send, which would otherwise overtake these. */
  flush(): void {
    const batch = this.#open;
    this.#open = undefined;
    if (batch !== undefined) void store(batch);
  }

  #batchFor(broker: Broker, entity: Entity, bytes: number): Batch {
    const open = this.#open;
    const isSame = open?.broker === broker && open.entity === entity;
    if (isSame && open.sends.length < BATCH.messagesMax && open.bytes + bytes <= BATCH.bytesMax) return open;
    this.flush();
    queueMicrotask(() => this.flush());
    return (this.#open = { broker, entity, sends: [], answers: [], bytes: 0 });
  }
}

async function store({ broker, sends, answers }: Batch): Promise<void> {
  try {
    const outcomes = await broker.send(sends, { form: 'send' });
    outcomes.forEach((outcome, i) =>
      outcome.ok ? answers[i]?.resolve(outcome) : answers[i]?.reject(outcome.error),
    );
  } catch (error) {
    for (const answer of answers) answer.reject(error);
  }
}
