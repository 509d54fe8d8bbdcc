import { realSleep } from '../../../../base/within.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { ON_CONTROLLER, type Placement, type RoutingTarget } from '../../../../core/ports/placement.ts';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import { clientIdOf } from '../../access/identity.ts';
import { Forwarder } from '../forwarder.ts';
import { repeatIfInterrupted } from '../repeat.ts';
import { HeldCall } from './held-call.ts';
import { LeaderServer } from './leader-server.ts';
import {
  ROUTED_LIMITS,
  type AnyCall,
  type Bidi,
  type RoutedMethod,
  type RoutingOptions,
  type Subscription,
  type Unary,
} from './methods.ts';
import { RecordStream } from './record-stream.ts';
import { decodeStatus, encodeHead, joinRecords, Kind, RecordReader, type CallRecord } from './records.ts';
import { takingFrom } from '../../../../transport/net/consumer-connection.ts';
import { Window } from './window.ts';
import { WatchedCall } from './watched-call.ts';

const FORWARDED_METADATA = ['authorization', 'grpc-timeout'] as const;

/** A call that could not be served in the tick in which it arrived. */
interface PendingCall<Call = Unary | Subscription | HeldCall> {
  readonly method: RoutedMethod;
  readonly call: Call;
  readonly ended: AbortController;
}

interface ForwardedParts {
  readonly method: RoutedMethod;
  readonly call: Subscription | HeldCall;
  /** The stream to the leader, on which the head has already been sent. */
  readonly records: RecordStream;
  /** The call's status if the stream ends without one from the leader. */
  readonly broken: GrpcStatus;
}

/** Runs each gRPC call of this node's clients locally, or encodes it for the forwarder. */
export class Router {
  readonly #options: RoutingOptions;
  readonly #forwarder: Forwarder;
  readonly #server: LeaderServer;
  readonly #reopen: GrpcStatus;
  readonly #leaderGone: GrpcStatus;
  readonly #fields: readonly string[];

  constructor(options: RoutingOptions, placement: Placement, methods: ReadonlyMap<string, RoutedMethod>) {
    this.#options = options;
    this.#fields = [...FORWARDED_METADATA, ...(options.metadata ?? [])];
    const reopen =
      options.reopen ??
      options.refusal(new BrokerError('unavailable', 'The stream was closed by the server. Open it again'));
    this.#reopen = reopen;
    const leaderGone = (this.#leaderGone = { ...reopen, errorCode: 'leader-gone' });
    this.#server = new LeaderServer({
      routing: options,
      placement,
      methods,
      refusal: this.#refusal,
      reopen,
      leaderGone,
    });
    this.#forwarder = new Forwarder(placement, options.name, this.#server);
  }

  route(method: RoutedMethod, call: AnyCall): void {
    const isAuthenticated = this.#authenticate(call);
    if (isAuthenticated === false) {
      method.handler(call as never);
      return;
    }
    if (isAuthenticated === true && this.#serveAtOnce(method, call)) return;
    const held =
      method.kind === 'bidi' ? this.#held(method, call as Bidi) : this.#watched(method, call as Unary);
    this.#routeWhen(isAuthenticated, method, held);
  }

  #routeWhen(
    isAuthenticated: true | Promise<boolean>,
    method: RoutedMethod,
    call: PendingCall['call'],
  ): void {
    const ended = new AbortController();
    call.on('cancelled', () => ended.abort());
    if (method.kind !== 'unary') (call as Bidi).on('close', () => ended.abort());
    this.#routePending({ method, call, ended }, isAuthenticated).catch((caught: unknown) => {
      if (!ended.signal.aborted) call.fail(this.#refusal(caught));
    });
  }

  #held(method: RoutedMethod, call: Bidi): HeldCall {
    const { openingOf } = method;
    const route = (next: HeldCall): void => {
      const paused = realSleep(this.#options.context.clock, ROUTED_LIMITS.followPauseMs);
      this.#routeWhen(
        paused.then(() => true),
        method,
        next,
      );
    };
    return new HeldCall(call, { refusal: this.#refusal, following: openingOf && { openingOf, route } });
  }

  drain(): void {
    void this.#forwarder.drain();
    this.#server.drain();
  }

  stop(): void {
    this.#forwarder.stop();
    this.#server.stop();
  }

  /** Keeps the leases that a call acts on from ending until it has its answer. */
  #watched(method: RoutedMethod, call: Unary): Unary {
    const target = method.actsOnLeases ? targetOf(method, call.request) : undefined;
    if (typeof target !== 'object' || !('queue' in target)) return call;
    const { leaseCalls } = this.#options.context.placement;
    const watched = new WatchedCall(call);
    void leaseCalls.run(target.queue, () => watched.ended);
    return watched;
  }

  /** An unauthenticated call is never forwarded. The local handler rejects it, so the client learns nothing about the cluster. */
  #authenticate({ metadata }: AnyCall): boolean | Promise<boolean> {
    try {
      const shown = {
        authorization: metadata.get('authorization'),
        peerName: metadata.peerName,
        origin: undefined,
      };
      const clientId = clientIdOf(this.#options.context.identity, shown);
      return clientId instanceof Promise ? clientId.then(() => true).catch(() => false) : true;
    } catch {
      return false;
    }
  }

  /** The fast path. Returns false if the call has to wait or be forwarded. */
  #serveAtOnce(method: RoutedMethod, call: AnyCall): boolean {
    if (this.#options.context.placement.current() !== undefined) return false;
    if (method.kind === 'bidi' && method.targetOf !== undefined) return false;
    const target = targetOf(method, (call as Unary).request);
    if (this.#forwarder.mustRoute(target)) return false;
    this.#serveLocally(method, call, target);
    return true;
  }

  #serveLocally(method: RoutedMethod, call: AnyCall, target: RoutingTarget | undefined): void {
    if (target !== undefined && method.kind !== 'unary') this.#server.bind(call as Bidi, target);
    method.handler(call as never);
    if (call instanceof HeldCall) call.release();
  }

  async #routePending(pending: PendingCall, isAuthenticated: true | Promise<boolean>): Promise<void> {
    const { method, call, ended } = pending;
    let target: RoutingTarget | undefined;
    if (await isAuthenticated) {
      const request = await this.#firstRequest(pending);
      await this.#options.context.placement.current();
      target = targetOf(method, request);
    }
    if (target !== undefined && this.#forwarder.mustRoute(target) && !ended.signal.aborted) {
      const wasForwarded =
        method.kind === 'unary'
          ? await this.#forwardUnary(pending as PendingCall<Unary>, target)
          : await this.#forwardStream(pending as PendingCall<Subscription | HeldCall>, target);
      if (wasForwarded) return;
    }
    if (!ended.signal.aborted) this.#serveLocally(method, call, target);
  }

  async #firstRequest(pending: PendingCall): Promise<unknown> {
    const { method, call } = pending;
    if (!(call instanceof HeldCall)) return call.request;
    return method.targetOf === undefined ? undefined : this.#untilDrain(pending, () => call.first);
  }

  async #forwardUnary(pending: PendingCall<Unary>, target: RoutingTarget): Promise<boolean> {
    const { method, call, ended } = pending;
    const request = joinRecords(
      [Kind.head, this.#head(pending, target)],
      [Kind.message, method.request.encode(call.request as never)],
    );
    const once = (): Promise<Uint8Array | undefined> => this.#forwarder.call(target, request, ended.signal);
    const send = method.isRepeatable && target !== ON_CONTROLLER ? () => repeatIfInterrupted(once) : once;
    const answer = await (method.waits ? this.#untilDrain(pending, send) : send());
    if (answer === undefined) return false;
    const [record] = new RecordReader().push(answer);
    if (record?.kind === Kind.message) call.reply(method.response.decode(record.bytes));
    else if (record !== undefined) call.fail(decodeStatus(record.bytes));
    return true;
  }

  async #forwardStream(
    pending: PendingCall<Subscription | HeldCall>,
    target: RoutingTarget,
  ): Promise<boolean> {
    const { method, call, ended } = pending;
    const stream = await this.#untilDrain(pending, () => this.#forwarder.open(target));
    if (stream === undefined) return false;
    const records = new RecordStream(stream);
    if (ended.signal.aborted) {
      records.abort();
      return false;
    }
    records.send(Kind.head, this.#head(pending, target));
    const relayed = forwardStream({ method, call, records, broken: this.#leaderGone });
    // The leader ends the stream. Ending it here would strand the leased messages that are still in transit.
    await this.#forwarder.endOnDrain(relayed, () => records.send(Kind.leaving));
    return true;
  }

  /** Runs `work`, and ends the call if this node drains meanwhile. If it is already draining, only ends the call. */
  async #untilDrain<T>({ method, call, ended }: PendingCall, work: () => Promise<T>): Promise<T | undefined> {
    const end = (): void => {
      if (ended.signal.aborted) return;
      ended.abort();
      if (method.kind !== 'unary') (call as Bidi).cut(this.#reopen);
      else if (method.emptyAnswer !== undefined) (call as Unary).reply(method.emptyAnswer);
      else call.fail(this.#refusal(new BrokerError('draining', 'The server is shutting down')));
    };
    if (!this.#forwarder.isDraining) return this.#forwarder.endOnDrain(work(), end);
    end();
    return undefined;
  }

  #head({ method, call: { metadata } }: PendingCall, target: RoutingTarget): Buffer {
    const fields = Object.fromEntries(this.#fields.map((name) => [name, metadata.get(name)]));
    const takes = (method.waits || method.kind === 'bidi') && typeof target === 'object' && 'queue' in target;
    const connection =
      takes || this.#options.context.clients?.hasRules === true ? metadata.connection?.() : undefined;
    if (takes) takingFrom(target.queue, connection);
    const { peerName } = metadata;
    return encodeHead({ path: method.path, site: target, peerName, connection, fields });
  }

  readonly #refusal = (caught: unknown): GrpcStatus => {
    if (!(caught instanceof BrokerError)) {
      const error = caught instanceof Error ? (caught.stack ?? caught.message) : String(caught);
      this.#options.context.log.error('Internal error while routing a call to its partition', { error });
    }
    return this.#options.refusal(caught);
  };
}

function targetOf(method: RoutedMethod, request: unknown): RoutingTarget | undefined {
  try {
    return request === undefined ? undefined : method.targetOf?.(request as never);
  } catch {
    // The resource name is invalid. The local handler reports that.
    return undefined;
  }
}

/** Relays messages between a client's stream and the leader. Resolves when the leader has finished with the stream. */
async function forwardStream({ method, call, records, broken }: ForwardedParts): Promise<void> {
  const window = new Window();
  const took = (): void => records.took();
  let isAnswered = false as boolean;
  /** The requests in `window`, if the stream can continue at another leader. */
  const untaken: Uint8Array[] = [];
  const noteUntaken = (): void => {
    if (call instanceof HeldCall) call.noteUntaken(untaken.map((bytes) => method.request.decode(bytes)));
  };
  const take = ({ kind, bytes }: CallRecord): void => {
    if (kind === Kind.message) call.write(method.response.decode(bytes), took);
    else if (kind === Kind.taken) {
      window.taken(bytes);
      untaken.splice(0, untaken.length - window.size);
      if (call instanceof HeldCall && !window.isFull) call.resume();
    } else {
      isAnswered = true;
      noteUntaken();
      if (kind === Kind.end) call.end();
      else call.fail(decodeStatus(bytes));
    }
  };
  // An abort could lose the client's last requests and the count of delivered messages.
  for (const event of ['cancelled', 'close'] as const) call.on(event, () => void records.end());
  try {
    if (call instanceof HeldCall) {
      call.on('data', (request) => {
        const bytes = method.request.encode(request as never);
        records.send(Kind.message, bytes);
        window.sent(bytes);
        if (method.openingOf !== undefined) untaken.push(bytes);
        if (window.isFull) call.pause();
      });
      call.on('end', () => records.send(Kind.end));
      call.release();
    } else records.send(Kind.message, method.request.encode(call.request as never));
    await records.read(take);
    await records.end();
  } catch {
    records.abort();
  }
  if (isAnswered) return;
  noteUntaken();
  call.cut(broken);
}
