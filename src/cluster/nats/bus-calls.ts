import type { Clock, Timer } from '../../base/clock.ts';
import { NumberMap } from '../../base/number-map.ts';
import { BrokerError, TooLarge } from '../../core/errors.ts';
import type { BusHandlers, Member } from '../contract.ts';
import { Assemblies, Assembly, partLost } from './assembly.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import type { FrameSender } from './frame-sender.ts';
import { FrameKind, type Frame } from './frames.ts';
import { missingService } from '../features.ts';

interface Call {
  readonly reply: Assembly;
  readonly done: (reply: Uint8Array) => void;
  readonly failed: (error: BrokerError) => void;
  readonly timer: Timer;
}

export type HandlersOf = (service: string) => BusHandlers | undefined;

/** Sends this node's requests and matches their replies, and answers the requests of other nodes. */
export class BusCalls {
  readonly #sender: FrameSender;
  readonly #handlersOf: HandlersOf;
  readonly #clock: Clock;
  readonly #calls = new NumberMap<Call>();
  /** By node and service: the last of the requests that are still being published. Never rejects. */
  readonly #sending = new Map<string, Promise<void>>();
  readonly #incoming: Assemblies;

  constructor(sender: FrameSender, handlersOf: HandlersOf, clock: Clock) {
    this.#sender = sender;
    this.#handlersOf = handlersOf;
    this.#clock = clock;
    const { assemblyBytesMax: bytesMax, assemblyTimeoutMs: timeoutMs } = BUS_LIMITS;
    this.#incoming = new Assemblies({ bytesMax, timeoutMs }, clock);
  }

  async request(
    member: Member,
    service: string,
    body: Uint8Array,
    { call, timeoutMs }: { readonly call: number; readonly timeoutMs: number },
  ): Promise<Uint8Array> {
    if (body.byteLength > BUS_LIMITS.bodyBytesMax)
      throw new TooLarge(`A request to another node may be at most ${BUS_LIMITS.bodyBytesMax} bytes`);
    if (this.#calls.size >= BUS_LIMITS.callsMax)
      throw new BrokerError('unavailable', 'Too many calls to other nodes are waiting for a reply');
    return new Promise((resolve, reject) => {
      const settle = (): void => {
        this.#calls.delete(call);
        timer.cancel();
      };
      const failed = (error: BrokerError): void => {
        settle();
        reject(error);
      };
      const timer = this.#clock.after(timeoutMs, () =>
        failed(new BrokerError('unavailable', `Node ${member.id} did not reply within ${timeoutMs} ms`)),
      );
      const done = (reply: Uint8Array): void => {
        settle();
        resolve(reply);
      };
      this.#calls.set(call, { reply: new Assembly(), done, failed, timer });
      this.#sendInOrder(member.id, service, call, body);
    });
  }

  /**
   * Sends a request after the earlier requests to the same node and service. A request of several frames may pause between
   * its frames, and later requests must not overtake it.
   */
  #sendInOrder(to: string, service: string, call: number, body: Uint8Array): void {
    const head = { kind: FrameKind.request, call, caller: this.#sender.self, service };
    const send = async (): Promise<void> => {
      try {
        if (this.#calls.get(call) !== undefined) await this.#sender.send(to, head, body);
      } catch (error) {
        this.fail(call, BrokerError.from(error));
      }
    };
    const key = `${to} ${service}`;
    const earlier = this.#sending.get(key);
    const sent = earlier?.then(send) ?? send();
    if (earlier === undefined && this.#sender.fitsInOneFrame(body)) return;
    this.#sending.set(key, sent);
    void sent.then(() => this.#sending.get(key) === sent && this.#sending.delete(key));
  }

  /** Fails the pending request with this id, if there is one. */
  fail(call: number, error: BrokerError): void {
    this.#calls.get(call)?.failed(error);
  }

  failAll(error: BrokerError): void {
    for (const call of this.#calls.values()) call.failed(error);
    this.forgetParts();
  }

  /** Discards partly received requests, whose missing frames will never arrive. */
  forgetParts(): void {
    this.#incoming.clear();
  }

  onReply(frame: Frame): void {
    const call = frame.caller === this.#sender.self ? this.#calls.get(frame.call) : undefined;
    if (call === undefined) return;
    const { reply } = call;
    if (!reply.add(frame)) call.failed(partLost());
    else if (reply.bytes > BUS_LIMITS.bodyBytesMax)
      call.failed(
        new BrokerError(
          'limit',
          `A reply between nodes is too large: the limit is ${BUS_LIMITS.bodyBytesMax} bytes`,
        ),
      );
    else if (frame.last) call.done(reply.whole());
  }

  onRequest(frame: Frame): void {
    let body: Uint8Array | undefined;
    try {
      body = this.#incoming.add(keyOf(frame), frame);
    } catch (error) {
      this.#sender.sendFailure(frame, BrokerError.from(error));
      return;
    }
    if (body !== undefined) void this.#answer(frame, body);
  }

  async #answer(frame: Frame, body: Uint8Array): Promise<void> {
    try {
      const reply = await this.#handlersOf(frame.service)?.request?.({ id: frame.sender }, body);
      if (reply === undefined) throw missingService(frame.service);
      if (reply.byteLength > BUS_LIMITS.bodyBytesMax)
        throw new BrokerError(
          'limit',
          `A reply between nodes is too large: the limit is ${BUS_LIMITS.bodyBytesMax} bytes`,
        );
      if (this.#sender.closed) return;
      const { call, caller, service } = frame;
      await this.#sender.send(frame.sender, { call, caller, service, kind: FrameKind.reply }, reply);
    } catch (error) {
      this.#sender.sendFailure(frame, BrokerError.from(error));
    }
  }
}

export function keyOf(name: { readonly caller: string; readonly call: number }): string {
  return `${name.caller}/${name.call}`;
}
