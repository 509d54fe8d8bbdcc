import type { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { nextTurn } from '../../base/turn.js';
import { BrokerError } from '../../core/errors.js';
import type { Bus, BusStream, Member } from '../contract.js';
import { NotHere } from '../partitions/partition.js';
import { LINK_LIMITS, type LinkLimits } from './limits.js';
import { forCaller, Link, type Session, type SessionHandler, type SessionListener } from './link.js';

/** With the version of all that this folder writes: nodes that differ in it do not reach each other. */
const SERVICE = 'links.1';

type CallHandler = (body: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;

/** Calls between nodes. All that one node asks of another goes over one stream, in order; it is opened when it is needed. */
export class Links {
  readonly clock: Clock;
  readonly #bus: Bus;
  readonly log: Log;
  readonly #limits: LinkLimits;
  readonly #services = new Map<string, SessionHandler>();
  readonly #outgoing = new Map<string, Link>();
  readonly #incoming = new Set<Link>();
  readonly #unserve: () => void;
  #closing: Promise<void> | undefined;

  constructor(parts: { bus: Bus; clock: Clock; log: Log; limits?: Partial<LinkLimits> }) {
    this.clock = parts.clock;
    this.#bus = parts.bus;
    this.log = parts.log;
    this.#limits = { ...LINK_LIMITS, ...parts.limits };
    this.#unserve = parts.bus.serve(SERVICE, { stream: (from, stream) => this.#accept(from, stream) });
  }

  /**
   * Rejects with NotHere when it is certain that the handler did nothing (the link could not be opened, nobody serves `service`, or the
   * handler threw NotHere); a handler's BrokerError keeps kind and text; `unavailable` when the link broke. `signal` reaches the
   * handler's signal, and the call still ends with the handler's answer. No timeout of its own.
   */
  call(member: Member, service: string, body: Uint8Array, signal?: AbortSignal): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        session.begin();
        session.end();
      };
      const write = (w: ByteWriter): void => {
        w.u8(signal?.aborted === true ? 1 : 0);
        w.bytes(body);
      };
      const session = this.open(member, service, write, {
        message: (r) => resolve(r.bytes(r.end - r.at)),
        closed: (error) => {
          signal?.removeEventListener('abort', giveUp);
          if (error !== undefined) reject(error);
        },
      });
      signal?.addEventListener('abort', giveUp, { once: true });
    });
  }

  /** The handler's signal fires when the caller's does, or the link is gone. Returns how to stop serving. */
  serve(service: string, handler: CallHandler): () => void {
    return this.serveSessions(service, (session, r) => {
      const caller = new AbortController();
      if (r.u8() === 1) caller.abort();
      void this.#answer(session, r, { handler, signal: caller.signal });
      return { message: () => caller.abort(), closed: () => caller.abort() };
    });
  }

  /** Begins a session with the message that `write` writes. Its listener hears of failures as the caller of `call` does. */
  open(member: Member, service: string, write: (w: ByteWriter) => void, listener: SessionListener): Session {
    if (this.#closing !== undefined)
      throw new NotHere('This node is closing its links and cannot call other nodes');
    return (this.#outgoing.get(member.id) ?? this.#connect(member)).open(service, write, listener);
  }

  /** Returns how to stop serving; sessions that have begun go on. */
  serveSessions(service: string, handler: SessionHandler): () => void {
    if (this.#services.has(service))
      throw new BrokerError('already-exists', `Service ${service} is already registered`);
    this.#services.set(service, handler);
    return () => {
      if (this.#services.get(service) === handler) this.#services.delete(service);
    };
  }

  /** Writes out answers that are ready (bounded wait), then ends all links. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#unserve();
    this.#services.clear();
    // An answer that is ready may be some promises away from its link.
    await nextTurn();
    const links = [...this.#outgoing.values(), ...this.#incoming];
    const timer = this.clock.after(this.#limits.closeTimeoutMs, () => {
      for (const { wire } of links)
        wire.abort(new BrokerError('draining', 'The links to other nodes are closed'));
    });
    await Promise.all(links.map((link) => link.leave()));
    timer.cancel();
  }

  async #answer(
    session: Session,
    r: ByteReader,
    { handler, signal }: { handler: CallHandler; signal: AbortSignal },
  ): Promise<void> {
    try {
      const answer = await handler(r.bytes(r.end - r.at), signal);
      session.begin().bytes(answer);
      session.end();
      session.close();
    } catch (caught) {
      // Not before the link knows the session: a handler may throw at once.
      await Promise.resolve();
      session.close(forCaller(caught, this.log));
    }
  }

  #connect(member: Member): Link {
    const link = new Link({
      limits: this.#limits,
      log: this.log.child({ to: member.id }),
      gone: () => this.#outgoing.delete(member.id),
    });
    this.#outgoing.set(member.id, link);
    void this.#run(link, member);
    return link;
  }

  async #run(link: Link, member: Member): Promise<void> {
    // A bus that throws at once must find the first session there, to fail it.
    await Promise.resolve();
    try {
      await link.run(await this.#bus.open(member, SERVICE));
    } catch (caught) {
      link.wire.abort(caught);
    }
  }

  #accept(from: Member, stream: BusStream): Promise<void> {
    const link: Link = new Link({
      limits: this.#limits,
      log: this.log.child({ from: from.id }),
      handlerOf: (service) => this.#services.get(service),
      gone: () => this.#incoming.delete(link),
    });
    this.#incoming.add(link);
    return link.run(stream);
  }
}
