import type { AttachAnswer, AttachRequest, LinkEnd } from '../dialect.ts';
import { attachValue, detachValue, type Attach } from '../frames/performatives.ts';
import type { LinkFlow } from '../frames/traffic.ts';
import type { ErrorInfo } from '../types/errors.ts';
import type { SessionTraffic } from './session-traffic.ts';

/** What both directions of a link have in common: answering the attach, and ending. Our handle is the same number as the client's. */
export abstract class LinkEndpoint {
  readonly request: AttachRequest;
  readonly session: SessionTraffic;
  readonly handle: number;
  readonly #attach: Attach;
  #listeners: ((end: LinkEnd) => void)[] = [];
  #isAnswered = false;
  #end: LinkEnd | undefined;

  constructor(session: SessionTraffic, attach: Attach) {
    this.session = session;
    this.request = attach.request;
    this.handle = attach.handle;
    this.#attach = attach;
  }

  /** A link has also ended while its session is still telling the other links. */
  get isEnded(): boolean {
    return this.#end !== undefined || this.session.isEnded;
  }

  abstract onFlow(flow: LinkFlow, echo: boolean): void;

  /** Frees what the link holds. */
  protected abstract release(): void;

  onEnd(listener: (end: LinkEnd) => void): void {
    if (this.#end === undefined) this.#listeners.push(listener);
    else listener(this.#end);
  }

  detach(error?: ErrorInfo): void {
    if (!this.isEnded) this.end({ cause: 'server', isClosed: true, error });
  }

  /** Runs a callback of the dialect. If it fails, the link ends with its error, and then `cleanUp` runs. */
  guard(callback: () => void | Promise<void>, cleanUp?: () => void): void {
    try {
      const result = callback();
      if (result instanceof Promise) result.catch((error: unknown) => this.#fail(error, cleanUp));
    } catch (error) {
      this.#fail(error, cleanUp);
    }
  }

  end(end: LinkEnd): void {
    if (this.#end !== undefined) return;
    this.#end = end;
    const { connection, channel, isEnded } = this.session;
    if (!isEnded) {
      const { output } = connection;
      const error = end.cause === 'server' ? output.fitted(end.error) : undefined;
      if (!this.#isAnswered) output.frame(channel, attachValue(this.#attach, {}));
      output.frame(channel, detachValue(this.handle, end.isClosed, error));
    }
    this.guard(() => this.release());
    for (const listener of this.#listeners) this.guard(() => listener(end));
    this.#listeners = [];
  }

  /** Writes the attach, and returns the source that is in effect. */
  protected answer(answer: AttachAnswer): AttachAnswer['source'] {
    if (this.#isAnswered) throw new Error(`The link '${this.request.name}' has been accepted already`);
    const { request, session } = this;
    const source = answer.source ?? (request.source && { ...request.source, filter: undefined });
    const target = answer.target ?? request.target;
    const coordinator = answer.coordinator ?? request.coordinator;
    const attach = attachValue(this.#attach, { ...answer, source, target, coordinator });
    session.connection.output.frame(session.channel, attach);
    this.#isAnswered = true;
    return source;
  }

  #fail(error: unknown, cleanUp: (() => void) | undefined): void {
    this.detach(this.session.connection.errorOf(error));
    cleanUp?.();
  }
}
