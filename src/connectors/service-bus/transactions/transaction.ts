import type { Commit } from '../../../core/commit-types.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { ownerOf } from '../access/scopes.ts';
import { ServiceBusError } from '../errors.ts';
import type { Endpoint } from '../links/endpoint.ts';
import { countSettled, underLock } from '../links/settlement.ts';
import type { Prepared } from '../publishing/publisher.ts';
import { isKind, notAllowed } from '../session/refusals.ts';
import type { Shared } from '../shared.ts';

/** The messages that a transaction may send, and separately the other changes that it may make. */
const MESSAGES_MAX = 100;

/** What an operation adds to its transaction. */
export interface Work extends Omit<Commit, 'sends'> {
  readonly send?: {
    readonly prepared: Prepared;
    /** Gets the sequence numbers after the commit. */
    readonly stored?: (results: readonly { readonly sequence: number }[]) => void;
  };
  readonly ended?: (isCommitted: boolean) => void;
}

export interface TransactionRules {
  /** Whether the client has enabled transactions across entities. */
  readonly spansEntities: () => boolean;
  /** Throws if the connection's open transactions would hold too many bytes. */
  readonly reserve: (bytes: number) => void;
  /** Throws if the last of the sends may not join the others. It is not asked in a transaction across entities. */
  readonly checkSends: (sends: readonly Prepared[]) => void;
}

function bytesOf({ send, settlements = [], states = [] }: Work): number {
  const sizes = [
    ...(send?.prepared.messages ?? []).map(({ sizeBytes }) => sizeBytes),
    ...settlements.map(
      ({ replacement }) => (replacement?.body.length ?? 0) + (replacement?.origin?.bytes.length ?? 0),
    ),
    ...states.map(({ bytes }) => bytes?.length ?? 0),
  ];
  return sizes.reduce((sum, size) => sum + size, 0);
}

export function scheduledMessageNotFound(): ServiceBusError {
  return new ServiceBusError(
    'com.microsoft:message-not-found',
    'A scheduled message was not found, and none was cancelled. It may have become due or have been cancelled already.',
  );
}

/** Collects operations, and stores them in one commit. Until then it has changed nothing. */
export class Transaction {
  bytes = 0;
  readonly #rules: TransactionRules;
  readonly #work: Work[] = [];
  readonly #pending = new Set<Promise<void>>();
  #client: ProtocolClient | undefined;
  /** The queue or topic that it covers. */
  #owner: string | undefined;
  #sent = 0;
  #changed = 0;
  #settlesSessions = false;
  #failure: { readonly error: unknown } | undefined;
  #isEnded = false;
  #isCommitted = false;

  constructor(rules: TransactionRules) {
    this.#rules = rules;
  }

  /**
   * If the operation is refused, this rejects and the commit will fail. Work that is ready at once is added at once, which keeps sends in
   * order. For send-via, `endpoint` is the via entity.
   */
  enlist(endpoint: Endpoint, prepare: () => Work | Promise<Work>): Promise<void> {
    const adding = (async () => {
      try {
        const work = prepare();
        this.#add(endpoint, work instanceof Promise ? await work : work);
      } catch (error) {
        this.fail(error);
        throw error;
      }
    })();
    this.#pending.add(adding);
    return adding.finally(() => this.#pending.delete(adding));
  }

  /** Makes the commit fail, with the first error that it is given. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Call it once, after the commit or in its place. Operations that are still being prepared are refused from now on. */
  end(): void {
    this.#isEnded = true;
    for (const { ended } of this.#work) ended?.(this.#isCommitted);
  }

  async commit(shared: Shared): Promise<void> {
    await Promise.all(this.#pending);
    this.#isEnded = true;
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#client === undefined) return;
    const sends = this.#work.flatMap(({ send }) => send ?? []);
    const settlements = this.#work.flatMap((work) => work.settlements ?? []);
    const cancellations = this.#work.flatMap((work) => work.cancellations ?? []);
    const rest = { settlements, cancellations, states: this.#work.flatMap((work) => work.states ?? []) };
    const committing = shared.publisher.commit(
      this.#client,
      sends.map(({ prepared }) => prepared),
      rest,
    );
    const results = await underLock({ hasSessions: this.#settlesSessions }, committing).catch(
      (caught: unknown) => {
        const isCancellation =
          cancellations.length > 0 && isKind(caught, 'not-found') && !(caught instanceof ServiceBusError);
        throw isCancellation ? scheduledMessageNotFound() : caught;
      },
    );
    this.#isCommitted = true;
    sends.forEach(({ stored }, index) => stored?.(results[index] ?? []));
    for (const { outcome } of settlements) countSettled(shared, outcome);
  }

  #add(endpoint: Endpoint, work: Work): void {
    if (this.#isEnded) throw notAllowed('The transaction has ended.');
    const { client, entity, hasSessions } = endpoint;
    if (client.principal !== (this.#client ?? client).principal)
      throw notAllowed('All operations of a transaction must use tokens of the same key or user.');
    const owner = work.send !== undefined && this.#rules.spansEntities() ? this.#owner : ownerOf(entity.key);
    if (this.#owner !== undefined && owner !== this.#owner)
      throw notAllowed(
        `Local transactions cannot span multiple top-level entities such as queue or topic. This one covers '${this.#owner}', ` +
          `not '${entity.path}'. With cross-entity transactions enabled, it can also send to other entities.`,
      );
    const { send, settlements = [], cancellations = [], states = [] } = work;
    const sent = this.#sent + (send?.prepared.messages.length ?? 0);
    const changed = this.#changed + settlements.length + cancellations.length + states.length;
    if (Math.max(sent, changed) > MESSAGES_MAX)
      throw new ServiceBusError(
        'amqp:resource-limit-exceeded',
        `Cannot ${sent > MESSAGES_MAX ? 'send' : 'settle or cancel'} more than ${MESSAGES_MAX} messages in a single transaction.`,
      );
    if (send !== undefined && !this.#rules.spansEntities())
      this.#rules.checkSends([...this.#work, work].flatMap((one) => one.send?.prepared ?? []));
    const bytes = bytesOf(work);
    this.#rules.reserve(bytes);
    this.bytes += bytes;
    this.#client = client;
    this.#owner = owner;
    this.#sent = sent;
    this.#changed = changed;
    this.#settlesSessions ||= hasSessions && send === undefined;
    this.#work.push(work);
  }
}
