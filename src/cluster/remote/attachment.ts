import type { ByteReader, ByteWriter } from '../../base/bytes.js';
import { deferred, type Deferred } from '../../base/deferred.js';
import type { Log } from '../../base/log.js';
import { NumberMap } from '../../base/number-map.js';
import { BrokerError } from '../../core/errors.js';
import type { Translators } from '../../core/message-codec.js';
import type { DispatchMode, LeaseToken, Settlement } from '../../core/queue-types.js';
import type { Member } from '../contract.js';
import { NotHere } from '../partitions/partition.js';
import { readDeliveries, type Reading, type RemoteDelivery } from './answer-codec.js';
import type { SessionListener } from './link.js';
import type { Links } from './links.js';
import { Ask, Outlet, PARTITION_SERVICE, Tell, UNANSWERED } from './protocol.js';
import { ACK, UNSEEN, writeSettle } from './request-codec.js';
import { NamesIn, readError, type NamesOut } from './values.js';

export type AnswerReader<T> = (r: ByteReader, reading: Reading) => T;

interface Call {
  readonly read: AnswerReader<unknown>;
  readonly done: Deferred<unknown>;
}

/** What the owner tells a consumer. */
export interface ConsumerEar {
  deliver(deliveries: RemoteDelivery[]): void;
  activate(active: boolean): void;
  cancelled(reason: BrokerError): void;
}

export interface AttachParts {
  readonly links: Links;
  readonly member: Member;
  readonly partition: number;
  readonly translators: Translators;
}

/** The calling side of the session with one partition: what waits for an answer, and what happens to it at the end. */
export class Attachment implements SessionListener, Reading {
  readonly names = new NamesIn();
  readonly translators: Translators;
  readonly member: Member;
  readonly out: Outlet;
  readonly consumers = new Map<number, ConsumerEar>();
  readonly attached = deferred<undefined>();
  readonly ended = deferred<undefined>();
  readonly #log: Log;
  readonly #calls = new NumberMap<Call>();
  #lastId = UNANSWERED;
  #isEnded = false;

  constructor({ links, member, partition, translators }: AttachParts) {
    this.translators = translators;
    this.member = member;
    this.#log = links.log;
    this.out = new Outlet(links.open(member, PARTITION_SERVICE, (w) => w.varint(partition), this));
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** The number of the last call. */
  get lastId(): number {
    return this.#lastId;
  }

  nextId(): number {
    return ++this.#lastId;
  }

  /** `read` is called as the answer comes, before whatever comes behind it. */
  call<T>(kind: number, write: (w: ByteWriter, names: NamesOut) => void, read: AnswerReader<T>): Promise<T> {
    if (this.#isEnded) return Promise.reject(new NotHere());
    const id = ++this.#lastId;
    try {
      write(this.out.begin(kind, id), this.out.names);
      this.out.end();
    } catch (caught) {
      return Promise.reject(BrokerError.from(caught));
    }
    const done = deferred<unknown>();
    this.#calls.set(id, { read, done });
    return done.promise as Promise<T>;
  }

  /** Says something that has no answer, unless nobody listens any more. */
  tell(kind: number, id: number, write?: (w: ByteWriter) => void): void {
    if (this.#isEnded) return;
    const w = this.out.begin(kind, id);
    write?.(w);
    this.out.end();
  }

  /** Deliveries are about to reach their holder: see `leaseMsOf`. */
  handOn(deliveries: RemoteDelivery[], dispatchMode: DispatchMode): void {
    if (dispatchMode.kind !== 'auto') return;
    for (const delivery of deliveries) delivery.leaseEndsAt = undefined;
    this.#settle(deliveries, ACK);
  }

  /** Deliveries came for somebody who has gone. */
  giveBack(tokens: readonly LeaseToken[]): void {
    this.#settle(tokens, UNSEEN);
  }

  #settle(tokens: readonly LeaseToken[], settlement: Settlement): void {
    if (tokens.length === 0) return;
    this.tell(Ask.settle, UNANSWERED, (w) => writeSettle(w, this.out.names, { tokens, settlement }));
  }

  /** A holder's code must not break the link of all the others. */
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
        const deliveries = readDeliveries(r, this);
        const consumer = this.consumers.get(id);
        if (consumer === undefined) this.giveBack(deliveries);
        else consumer.deliver(deliveries);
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
        {
          this.#closeWhenDone();
          return;
        }
      default:
        throw new RangeError(`Unknown message kind ${kind} from another node`);
    }
  }

  closed(error: BrokerError | undefined): void {
    // To attach does nothing, whatever went wrong with it.
    this.attached.reject(new NotHere(error?.message));
    this.#fail(
      UNANSWERED,
      new BrokerError('unavailable', error?.message ?? 'The other node closed the session'),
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

  /** The calls behind `lastMade`, in their order. */
  #fail(lastMade: number, error: BrokerError): void {
    for (const [id, call] of this.#calls) {
      if (id <= lastMade) continue;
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
