import { BrokerError } from '../../../core/errors.js';
import type { Placement, Site } from '../../../core/ports/placement.js';
import type { GrpcStatus } from '../grpc-status.js';
import { clientIdOf } from '../identity.js';
import { forwardStream } from './forwarded-stream.js';
import { HeldCall } from './held-call.js';
import type { AnyCall, Bidi, RoutedMethod, RoutingOptions, Subscription, Unary } from './methods.js';
import { RecordStream } from './record-stream.js';
import { decodeStatus, encodeHead, joinRecords, Kind, RecordReader } from './records.js';
import { SiteServer } from './site-server.js';

const CARRIED_FIELDS = ['authorization', 'grpc-timeout'] as const;

/** A call on its way to who serves it. */
interface Passage<Call = Unary | Subscription | HeldCall> {
  readonly method: RoutedMethod;
  readonly call: Call;
  /** The call is over. */
  readonly over: AbortController;
}

/** Takes this node's calls to where they are served. */
export class Router {
  readonly #options: RoutingOptions;
  readonly #placement: Placement;
  readonly #server: SiteServer;
  readonly #reopen: GrpcStatus;
  readonly #fields: readonly string[];
  /** What ends each call that would outlast a drain. */
  readonly #lasting = new Set<() => void>();
  #isDraining = false;

  constructor(options: RoutingOptions, placement: Placement, methods: ReadonlyMap<string, RoutedMethod>) {
    this.#options = options;
    this.#placement = placement;
    this.#fields = [...CARRIED_FIELDS, ...(options.metadata ?? [])];
    const reopen =
      options.reopen ??
      options.refusal(new BrokerError('unavailable', 'The stream was closed by the server. Open it again'));
    this.#reopen = reopen;
    this.#server = new SiteServer({ routing: options, placement, methods, refusal: this.#refusal, reopen });
  }

  take(method: RoutedMethod, call: AnyCall): void {
    const admitted = this.#admitted(call);
    if (admitted === false) {
      method.handler(call as never);
      return;
    }
    if (admitted === true && this.#placement.current() === undefined && this.#servedAtOnce(method, call))
      return;
    const over = new AbortController();
    call.on('cancelled', () => over.abort());
    if (method.kind !== 'unary') (call as Bidi).on('close', () => over.abort());
    const held = method.kind === 'bidi' ? new HeldCall(call as Bidi, this.#refusal) : (call as Unary);
    this.#pass({ method, call: held, over }, admitted).catch((caught: unknown) => {
      if (!over.signal.aborted) held.fail(this.#refusal(caught));
    });
  }

  drain(): void {
    this.#isDraining = true;
    for (const end of this.#lasting) end();
    this.#server.drain();
  }

  stop(): void {
    this.drain();
    this.#server.stop();
  }

  /** Who cannot show who they are is refused here, by the handlers, and learns nothing of where things are. */
  #admitted({ metadata }: AnyCall): boolean | Promise<boolean> {
    try {
      const shown = { authorization: metadata.get('authorization'), peerName: metadata.peerName };
      const clientId = clientIdOf(this.#options.context.identity, shown);
      return clientId instanceof Promise
        ? clientId.then(
            () => true,
            () => false,
          )
        : true;
    } catch {
      return false;
    }
  }

  #servedAtOnce(method: RoutedMethod, call: AnyCall): boolean {
    if (method.kind === 'bidi' && method.siteOf !== undefined) return false;
    const site = siteOf(method, (call as Unary).request);
    if (site !== undefined && !this.#placement.isHere(site)) return false;
    this.#serveHere(method, call, site);
    return true;
  }

  #serveHere(method: RoutedMethod, call: AnyCall, site: Site | undefined): void {
    if (site !== undefined && method.kind !== 'unary') this.#server.bind(call as Bidi, site);
    method.handler(call as never);
    if (call instanceof HeldCall) call.release();
  }

  async #pass(passage: Passage, admitted: true | Promise<boolean>): Promise<void> {
    const { method, call, over } = passage;
    let site: Site | undefined;
    if (await admitted) {
      const request = await this.#firstRequest(passage);
      await this.#placement.current();
      site = siteOf(method, request);
    }
    if (site !== undefined && !this.#placement.isHere(site) && !over.signal.aborted) {
      const isServed =
        method.kind === 'unary'
          ? await this.#call(passage as Passage<Unary>, site)
          : await this.#open(passage as Passage<Subscription | HeldCall>, site);
      if (isServed) return;
    }
    if (!over.signal.aborted) this.#serveHere(method, call, site);
  }

  async #firstRequest(passage: Passage): Promise<unknown> {
    const { method, call } = passage;
    if (!(call instanceof HeldCall)) return call.request;
    return method.siteOf === undefined ? undefined : this.#untilDrain(passage, () => call.first);
  }

  /** False: the site has come here. */
  async #call(passage: Passage<Unary>, site: Site): Promise<boolean> {
    const { method, call, over } = passage;
    const body = joinRecords(
      [Kind.head, this.#head(passage, site)],
      [Kind.message, method.request.encode(call.request as never)],
    );
    const ask = (): Promise<Uint8Array | 'here'> =>
      this.#placement.call(this.#options.name, site, body, over.signal);
    const answer = await (method.waits ? this.#untilDrain(passage, ask) : ask());
    if (answer === 'here') return false;
    const [record] = answer === undefined ? [] : new RecordReader().push(answer);
    if (record?.kind === Kind.message) call.reply(method.response.decode(record.bytes));
    else if (record !== undefined) call.fail(decodeStatus(record.bytes));
    return true;
  }

  /** False: the site has come here. */
  async #open(passage: Passage<Subscription | HeldCall>, site: Site): Promise<boolean> {
    const { method, call, over } = passage;
    const stream = await this.#untilDrain(passage, () => this.#placement.open(this.#options.name, site));
    if (stream === 'here') return false;
    if (stream === undefined) return true;
    const records = new RecordStream(stream);
    if (over.signal.aborted) {
      records.abort();
      return true;
    }
    records.send(Kind.head, this.#head(passage, site));
    const forwarded = forwardStream({ method, call, records, broken: this.#reopen });
    // Cut here, it would leave messages on the way that are leased and that nobody has.
    const leave = (): void => records.send(Kind.leaving);
    if (this.#isDraining) leave();
    this.#lasting.add(leave);
    await forwarded.finally(() => this.#lasting.delete(leave));
    return true;
  }

  /** Does the work, and ends the call when this node drains meanwhile. Undefined: it drains already. */
  async #untilDrain<T>({ method, call, over }: Passage, work: () => Promise<T>): Promise<T | undefined> {
    const end = (): void => {
      if (over.signal.aborted) return;
      over.abort();
      if (method.kind !== 'unary') (call as Bidi).cut(this.#reopen);
      else if (method.emptyAnswer !== undefined) (call as Unary).reply(method.emptyAnswer);
      else call.fail(this.#refusal(new BrokerError('draining', 'The server is shutting down')));
    };
    if (this.#isDraining) {
      end();
      return undefined;
    }
    this.#lasting.add(end);
    try {
      return await work();
    } finally {
      this.#lasting.delete(end);
    }
  }

  #head({ method, call: { metadata } }: Passage, site: Site): Buffer {
    const fields = Object.fromEntries(this.#fields.map((name) => [name, metadata.get(name)]));
    return encodeHead({ path: method.path, site, peerName: metadata.peerName, fields });
  }

  readonly #refusal = (caught: unknown): GrpcStatus => {
    if (!(caught instanceof BrokerError)) {
      const error = caught instanceof Error ? (caught.stack ?? caught.message) : String(caught);
      this.#options.context.log.error('Internal error while routing a call to its partition', { error });
    }
    return this.#options.refusal(caught);
  };
}

function siteOf(method: RoutedMethod, request: unknown): Site | undefined {
  try {
    return request === undefined ? undefined : method.siteOf?.(request as never);
  } catch {
    // A name that is no good: the handler says what is wrong with it.
    return undefined;
  }
}
