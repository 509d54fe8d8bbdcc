import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Bus, BusStream, Member } from '../contract.ts';
import { NotHere } from '../partitions/partition.ts';
import { LINK_LIMITS, type LinkLimits } from './limits.ts';
import { forCaller, Link, type NodeSession, type SessionListener } from './link.ts';

/** The name includes the version of this folder's wire format. Nodes with different versions cannot call each other. */
const SERVICE = 'links.1';

type Service = (session: NodeSession, r: ByteReader, from: Member) => SessionListener;
type CallHandler = (body: Uint8Array, signal: AbortSignal, from: Member) => Promise<Uint8Array>;

/**
 * Carries calls between nodes. All calls from one node to another share one ordered stream, which is opened on first
 * use.
 */
export class Links {
  readonly clock: Clock;
  readonly #bus: Bus;
  readonly log: Log;
  readonly #limits: LinkLimits;
  readonly #services = new Map<string, Service>();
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
   * Calls a service on another node, without a timeout. Aborting `signal` aborts the handler's signal, and the call
   * still ends with the handler's answer.
   * Rejects with `NotHere` if the handler certainly did nothing: the link could not be opened, the service is missing,
   * or the handler threw `NotHere`. Rejects with `unavailable` if the link broke, in which case the outcome is unknown.
   * A handler's `BrokerError` keeps its kind and message.
   */
  call(member: Member, service: string, body: Uint8Array, signal?: AbortSignal): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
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
          signal?.removeEventListener('abort', onAbort);
          if (error !== undefined) reject(error);
        },
      });
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  /**
   * Registers a service, and returns a function that removes it. The handler's signal is aborted when the caller's
   * signal is, or when the link is lost.
   */
  serve(service: string, handler: CallHandler): () => void {
    return this.serveSessions(service, (session, r, from) => {
      const caller = new AbortController();
      if (r.u8() === 1) caller.abort();
      void this.#answer(session, r, (body) => handler(body, caller.signal, from));
      return { message: () => caller.abort(), closed: () => caller.abort() };
    });
  }

  /**
   * Opens a session whose first message `write` produces. The listener gets the same errors that `call` rejects with.
   */
  open(
    member: Member,
    service: string,
    write: (w: ByteWriter) => void,
    listener: SessionListener,
  ): NodeSession {
    if (this.#closing !== undefined)
      throw new NotHere('This node is closing its links and cannot call other nodes');
    return (this.#outgoing.get(member.id) ?? this.#connect(member)).open(service, write, listener);
  }

  /** Registers a service that accepts sessions. Returns a function that removes it and leaves open sessions running. */
  serveSessions(service: string, handler: Service): () => void {
    if (this.#services.has(service))
      throw new BrokerError('already-exists', `Service ${service} is already registered`);
    this.#services.set(service, handler);
    return () => {
      if (this.#services.get(service) === handler) this.#services.delete(service);
    };
  }

  /** Sends the answers that are ready, waiting `closeTimeoutMs` at most, and then closes all links. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#unserve();
    this.#services.clear();
    // Wait one tick, because a finished handler's answer may need a few more microtasks to reach its link.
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
    session: NodeSession,
    r: ByteReader,
    handle: (body: Uint8Array) => Promise<Uint8Array>,
  ): Promise<void> {
    try {
      const answer = await handle(r.bytes(r.end - r.at));
      session.begin().bytes(answer);
      session.end();
      session.close();
    } catch (caught) {
      // Yield first: if the handler threw synchronously, the link has not registered the session yet.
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
    // Yield first, so that the first session is registered and gets the error even if the bus throws synchronously.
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
      handlerOf: (name) => {
        const service = this.#services.get(name);
        return service && ((session, r) => service(session, r, from));
      },
      gone: () => this.#incoming.delete(link),
    });
    this.#incoming.add(link);
    return link.run(stream);
  }
}
