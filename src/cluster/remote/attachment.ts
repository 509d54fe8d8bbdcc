import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Log } from '../../base/log.ts';
import { NumberMap } from '../../base/number-map.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { Translators } from '../../core/message-codec.ts';
import type { DispatchMode, LeaseToken, Settlement } from '../../core/queue-types.ts';
import type { Member } from '../contract.ts';
import { NotHere } from '../partitions/partition.ts';
import { readDeliveries, type Reading, type RemoteDelivery } from './answer-codec.ts';
import type { SessionListener } from './link.ts';
import type { Links } from './links.ts';
import { Ask, SessionWriter, PARTITION_SERVICE, Tell, UNANSWERED, type WriteBody } from './protocol.ts';
import { ACK, writeCallNumber, writeSettle } from './request-codec.ts';
import { NamesIn, readError } from './values.ts';
import type { CallNumber } from '../../core/call-types.ts';
import { requeue } from '../../core/lease-ends.ts';

export type AnswerReader<T> = (r: ByteReader, reading: Reading) => T;

interface Call {
  readonly read: AnswerReader<unknown>;
  readonly done: PromiseWithResolvers<unknown>;
}

/** Receives the events that the partition's leader sends to one consumer. */
export interface ConsumerListener {
  deliver(deliveries: RemoteDelivery[], entry: Uint8Array | undefined): void;
  activate(active: boolean): void;
  cancelled(reason: BrokerError): void;
}

export interface AttachParts {
  readonly links: Links;
  readonly member: Member;
  readonly partition: number;
  readonly translators: Translators;
  /** `Claim.received` of the last attachment, if that was to the same node. */
  readonly received?: number | undefined;
}

/**
 * The caller's side of a session with one partition on another node. It tracks the pending calls and the consumers, and
 * fails them when the session ends.
 */
export class Attachment implements SessionListener, Reading {
  readonly names = new NamesIn();
  readonly translators: Translators;
  received: number;
  readonly out: SessionWriter;
  readonly consumers = new Map<number, ConsumerListener>();
  readonly attached = Promise.withResolvers<undefined>();
  readonly ended = Promise.withResolvers<undefined>();
  readonly #log: Log;
  readonly #calls = new NumberMap<Call>();
  #lastId = UNANSWERED;
  #isEnded = false;

  constructor({ links, member, partition, translators, received = 0 }: AttachParts) {
    this.translators = translators;
    this.received = received;
    this.#log = links.log;
    this.out = new SessionWriter(links.open(member, PARTITION_SERVICE, (w) => w.varint(partition), this));
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** The id of the most recent call, consumer or subscription. */
  get lastId(): number {
    return this.#lastId;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  /** Sends a call. `read` runs as soon as the answer arrives, before any later message of the session is read. */
  call<T>(kind: number, write: WriteBody, read: AnswerReader<T>, number?: CallNumber): Promise<T> {
    if (this.#isEnded) return Promise.reject(new NotHere());
    const id = ++this.#lastId;
    try {
      const w = this.out.begin(number === undefined ? kind : Ask.numbered, id);
      if (number !== undefined) {
        writeCallNumber(w, this.out.names, number);
        w.u8(kind);
      }
      write(w, this.out.names);
      this.out.end();
    } catch (caught) {
      return Promise.reject(BrokerError.from(caught));
    }
    const done = Promise.withResolvers<unknown>();
    this.#calls.set(id, { read, done });
    return done.promise as Promise<T>;
  }

  readDeliveries(r: ByteReader): RemoteDelivery[] {
    const deliveries = readDeliveries(r, this);
    this.received = r.varint();
    return deliveries;
  }

  /** Sends a message that gets no answer. Does nothing if the session has ended. */
  tell(kind: number, id: number, write?: (w: ByteWriter) => void): void {
    if (this.#isEnded) return;
    const w = this.out.begin(kind, id);
    write?.(w);
    this.out.end();
  }

  /**
   * Call this just before deliveries go to their consumer. It acknowledges them if the mode is `auto` (see
   * `leaseMsOf`).
   */
  ackIfAuto(deliveries: RemoteDelivery[], dispatchMode: DispatchMode): void {
    if (dispatchMode.kind !== 'auto') return;
    for (const delivery of deliveries) delivery.leaseEndsAt = undefined;
    this.#settle(deliveries, ACK);
  }

  /** Requeues deliveries whose consumer is gone, without counting them as received. */
  requeue(tokens: readonly LeaseToken[]): void {
    this.#settle(tokens, requeue('unsent'));
  }

  #settle(tokens: readonly LeaseToken[], settlement: Settlement): void {
    if (tokens.length === 0) return;
    this.tell(Ask.settle, UNANSWERED, (w) => writeSettle(w, this.out.names, { tokens, settlement }));
  }

  /** Runs a consumer's callback and logs its errors, which would otherwise break the link for all sessions. */
  guarded(run: () => void): void {
    try {
      run();
    } catch (caught) {
      this.#log.error('Internal error in a consumer of a remote partition', { error: String(caught) });
    }
  }

  message(r: ByteReader): void {
    const kind = r.u8();
    const id = r.varint();
    switch (kind) {
      case Tell.answer:
      case Tell.failure:
        this.#answer(id, kind, r);
        return;
      case Tell.deliveries: {
        const deliveries = this.readDeliveries(r);
        const consumer = this.consumers.get(id);
        if (consumer === undefined) this.requeue(deliveries);
        else consumer.deliver(deliveries, r.done ? undefined : r.block());
        return;
      }
      case Tell.active:
        return this.consumers.get(id)?.activate(r.u8() === 1);
      case Tell.cancelled:
        return this.consumers.get(id)?.cancelled(readError(r));
      case Tell.attached:
        this.attached.resolve(undefined);
        return;
      case Tell.ended:
        this.#fail(id, new NotHere());
        this.#end();
        this.#closeWhenDone();
        return;
      default:
        throw new RangeError(`Unknown message kind ${kind} from another node`);
    }
  }

  closed(error: BrokerError | undefined): void {
    // Attaching has no side effects, so every failure is reported as `NotHere`, which the caller may retry.
    this.attached.reject(new NotHere(error?.message));
    this.#fail(
      UNANSWERED,
      new BrokerError('unavailable', error?.message ?? 'The other node closed the session', OUTCOME_UNKNOWN),
    );
    this.#end();
  }

  #answer(id: number, kind: number, r: ByteReader): void {
    const call = this.#calls.get(id);
    if (call === undefined) throw new RangeError(`Unexpected reply to call ${id}, which is not pending`);
    if (kind === Tell.answer) call.done.resolve(call.read(r, this));
    else call.done.reject(readError(r));
    this.#calls.delete(id);
    if (this.#isEnded) this.#closeWhenDone();
  }

  /** Rejects the pending calls whose id is above `lastExecuted`, in the order in which they were made. */
  #fail(lastExecuted: number, error: BrokerError): void {
    for (const [id, call] of this.#calls) {
      if (id <= lastExecuted) continue;
      this.#calls.delete(id);
      call.done.reject(error);
    }
  }

  #end(): void {
    this.#isEnded = true;
    this.ended.resolve(undefined);
    const reason = new NotHere();
    for (const consumer of this.consumers.values()) consumer.cancelled(reason);
  }

  #closeWhenDone(): void {
    if (this.#calls.size === 0) this.out.session.close();
  }
}
