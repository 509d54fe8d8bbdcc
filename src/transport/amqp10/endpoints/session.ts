import { readError } from '../delivery-state.ts';
import { framingError } from '../frames/frame-reader.ts';
import { beginValue, endingValue, readAttach, type Attach, type Begin } from '../frames/performatives.ts';
import type { Disposition, Flow, Transfer } from '../frames/traffic.ts';
import { asUint, CODES, type Composite } from '../types/composite.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../types/errors.ts';
import { IncomingEndpoint } from './incoming-link.ts';
import { OutgoingEndpoint } from './outgoing-link.ts';
import { SessionTraffic } from './session-traffic.ts';
import { discardTransfer, type ConnectionState } from './shared.ts';

/** How many refused links a client may leave without its own detach, beyond the limit on links. */
const REFUSED_LINKS_MAX = 256;

type Endpoint = IncomingEndpoint | OutgoingEndpoint;

/** One session: it passes frames to its links. Our channel is the same number as the client's. */
export class SessionEndpoint {
  readonly #connection: ConnectionState;
  readonly #traffic: SessionTraffic;
  readonly #handleMax: number;
  /** By handle. The handle of a link that we have detached stays in use until the client has detached it too, and its frames are ignored. */
  readonly #links = new Map<number, Endpoint | 'detached'>();

  constructor(connection: ConnectionState, channel: number, begin: Begin) {
    this.#connection = connection;
    this.#traffic = new SessionTraffic(connection, channel, begin, (error) => this.end(error, false));
    this.#handleMax = begin.handleMax;
    connection.output.frame(channel, beginValue(channel, this.#traffic, begin.handleMax));
  }

  /** A session that we have ended ignores all frames until the client's `end`. */
  get isEnded(): boolean {
    return this.#traffic.isEnded;
  }

  onAttach(list: Composite): void {
    const connection = this.#connection;
    const attach = readAttach(list);
    this.#checkRoom(attach);
    const Kind = attach.isClientReceiver ? OutgoingEndpoint : IncomingEndpoint;
    const link = new Kind(this.#traffic, attach);
    this.#links.set(link.handle, link);
    link.onEnd(() => {
      if (this.#links.get(link.handle) === link) this.#links.set(link.handle, 'detached');
    });
    if (++connection.linkCount > connection.limits.linksMax) link.detach(this.#tooManyLinks());
    else link.guard(() => connection.offer(link));
  }

  onDetach(list: Composite): void {
    const handle = list.required(0, asUint);
    const link = this.#linkOf(handle);
    const end = { cause: 'client', isClosed: list.flag(1), error: list.get(2, readError) } as const;
    if (this.#links.delete(handle)) this.#connection.linkCount--;
    link?.end(end);
  }

  onFlow(flow: Flow): void {
    this.#traffic.onFlow(flow);
    if (flow.link !== undefined) {
      this.#linkOf(flow.link.handle)?.onFlow(flow.link, flow.echo);
    } else if (flow.echo) this.#traffic.writeFlow();
  }

  onTransfer(transfer: Transfer): void {
    this.#traffic.countTransfer();
    const link = this.#linkOf(transfer.handle);
    if (link === undefined) discardTransfer(this.#connection, transfer);
    else if (link.direction === 'incoming') link.onTransfer(transfer);
    else
      throw new AmqpError(
        CONDITIONS.illegalState,
        'A transfer was sent on a link on which the client receives',
      );
  }

  onDisposition(disposition: Disposition): void {
    this.#traffic.onDisposition(disposition);
  }

  /** Writes our `end` unless it has been written. `error` is the client's if `isAnswer`. */
  end(error: ErrorInfo | undefined, isAnswer: boolean): void {
    if (this.isEnded) return;
    const { output } = this.#connection;
    output.frame(this.#traffic.channel, endingValue(CODES.end, isAnswer ? undefined : output.fitted(error)));
    this.silence();
    this.endLinks('session', error);
  }

  /** From now on its links write nothing. */
  silence(): void {
    this.#traffic.isEnded = true;
    this.#connection.output.forget(this.#traffic);
  }

  endLinks(cause: 'session' | 'connection', error: ErrorInfo | undefined): void {
    const links = [...this.#links.values()];
    this.#links.clear();
    this.#connection.linkCount -= links.length;
    for (const link of links) if (link !== 'detached') link.end({ cause, isClosed: false, error });
  }

  #checkRoom({ handle }: Attach): void {
    const { linkCount, limits } = this.#connection;
    if (handle > this.#handleMax) throw framingError(`The handle ${handle} is above handle-max`);
    if (this.#links.has(handle))
      throw new AmqpError(CONDITIONS.handleInUse, `The handle ${handle} is in use`);
    if (linkCount >= limits.linksMax + REFUSED_LINKS_MAX) throw this.#tooManyLinks();
  }

  #tooManyLinks(): AmqpError {
    const description = `A connection may have at most ${this.#connection.limits.linksMax} links`;
    return new AmqpError(CONDITIONS.resourceLimitExceeded, description);
  }

  /** Undefined for a link that we have detached, and for an unknown handle, which ends the session. */
  #linkOf(handle: number): Endpoint | undefined {
    const link = this.#links.get(handle);
    if (link === undefined)
      this.end(
        { condition: CONDITIONS.unattachedHandle, description: `No link has the handle ${handle}` },
        false,
      );
    return link === 'detached' ? undefined : link;
  }
}
