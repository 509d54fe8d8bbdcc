import { BrokerError, OUTCOME_UNKNOWN } from '../../../../core/errors.ts';
import {
  ON_CONTROLLER,
  type NodeStream,
  type Placement,
  type RoutingTarget,
} from '../../../../core/ports/placement.ts';
import { GrpcError, type GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { ForwardedHandlers } from '../forwarder.ts';
import type { Bidi, RoutedMethod, RoutingOptions, Subscription } from './methods.ts';
import { RecordStream } from './record-stream.ts';
import {
  decodeHead,
  encodeStatus,
  joinRecords,
  Kind,
  metadataOf,
  RecordReader,
  type CallRecord,
  type Head,
} from './records.ts';
import { ServedStream, ServedUnary, type ServedParts } from './served-calls.ts';
import type { LeaseHolder } from '../../../../core/reclaim-types.ts';
import { noteForwarded } from '../../../../core/ports/forwarding-nodes.ts';

const CALLER_GONE = 'The node that forwarded the call has disconnected';
const STOPPING = 'The server is shutting down';

export interface LeaderServerOptions {
  readonly routing: RoutingOptions;
  readonly placement: Placement;
  readonly methods: ReadonlyMap<string, RoutedMethod>;
  readonly refusal: (caught: unknown) => GrpcStatus;
  readonly reopen: GrpcStatus;
  /** Like `reopen`, for a stream that another leader can continue. */
  readonly leaderGone: GrpcStatus;
}

/** Decodes and runs the gRPC calls that other nodes forward here, and ends streams whose routing target has moved to another leader. */
export class LeaderServer implements ForwardedHandlers {
  readonly #options: LeaderServerOptions;
  /** The open streams of local clients and of other nodes. */
  readonly #targets = new Map<Subscription | Bidi, RoutingTarget>();
  readonly #streams = new Map<RecordStream, ServedStream | undefined>();
  readonly #unaries = new Set<ServedUnary>();
  #isDraining = false;
  #isStopped = false;

  constructor(options: LeaderServerOptions) {
    this.#options = options;
  }

  leadershipChanged(): void {
    for (const [call, target] of this.#targets)
      if (this.#hasMoved(target)) call.cut(this.#options.leaderGone);
  }

  /** Ends the stream when this node stops leading its routing target. */
  bind(call: Subscription | Bidi, target: RoutingTarget): void {
    this.#targets.set(call, target);
    call.on('close', () => this.#targets.delete(call));
  }

  drain(): void {
    this.#isDraining = true;
    for (const call of this.#streams.values()) call?.cut(this.#options.leaderGone);
  }

  stop(): void {
    this.drain();
    this.#isStopped = true;
    for (const call of this.#unaries) call.cut(this.#unavailable(STOPPING));
    for (const records of this.#streams.keys()) records.abort();
  }

  #hasMoved(target: RoutingTarget): boolean {
    const { placement, routing } = this.#options;
    if (placement.owns(target)) return false;
    if (target === ON_CONTROLLER || 'key' in target || 'partition' in target) return true;
    // A deleted channel is routed to the controller. It has not moved, and its handlers end its streams with their own status.
    const { ownBroker: broker } = routing.context;
    return (
      ('log' in target ? broker.logStats(target.log) : broker.queueStats(broker.baseOf(target.queue))) !==
      undefined
    );
  }

  async call(body: Uint8Array, signal: AbortSignal, caller: LeaseHolder): Promise<Uint8Array> {
    const [head, request] = new RecordReader().push(body);
    if (head === undefined || request === undefined)
      throw new BrokerError('internal', 'A forwarded call has no request message');
    let parts: ServedParts;
    try {
      parts = this.#partsOf(decodeHead(head.bytes), request, caller);
    } catch (caught) {
      // A request that arrived as JSON is first checked against the limit on protobuf fields here.
      if (caught instanceof GrpcError) return joinRecords([Kind.status, encodeStatus(caught.status)]);
      throw caught;
    }
    await this.#options.placement.current();
    if (signal.aborted) throw new BrokerError('unavailable', CALLER_GONE);
    return new Promise((resolve, reject) => {
      const giveUp = (): void => call.cut(this.#unavailable(CALLER_GONE));
      const call = new ServedUnary(parts, (answer) => {
        this.#unaries.delete(call);
        signal.removeEventListener('abort', giveUp);
        if (this.#isStopped) reject(new BrokerError('unavailable', STOPPING, OUTCOME_UNKNOWN));
        else resolve(answer);
      });
      this.#unaries.add(call);
      signal.addEventListener('abort', giveUp);
      try {
        parts.method.handler(call as never);
      } catch (caught) {
        call.fail(parts.refusal(caught));
      }
    });
  }

  async stream(stream: NodeStream, caller: LeaseHolder): Promise<void> {
    const records = new RecordStream(stream);
    let head: Head | undefined;
    let call = undefined as ServedStream | undefined;
    this.#streams.set(records, undefined);
    try {
      await this.#options.placement.current();
      await records.read((record) => {
        if (record.kind === Kind.leaving) call?.cutForLeavingNode(this.#options.reopen);
        else if (call !== undefined) call.take(record);
        else if (head === undefined) head = decodeHead(record.bytes);
        else {
          const parts = this.#partsOf(head, record, caller);
          call = new ServedStream(parts, records);
          this.#streams.set(records, call);
          this.#begin(call, parts, head.site);
        }
      });
    } catch {
      // The forwarding node tells the client to reopen its stream.
      records.abort();
    }
    try {
      call?.closed();
    } finally {
      await records.end();
      this.#streams.delete(records);
    }
  }

  #begin(call: ServedStream, { method, refusal }: ServedParts, target: RoutingTarget): void {
    if (this.#isDraining || this.#hasMoved(target)) {
      call.fail(this.#options.leaderGone);
      return;
    }
    this.bind(call, target);
    try {
      method.handler(call as never);
      call.release();
    } catch (caught) {
      call.fail(refusal(caught));
    }
  }

  #partsOf(head: Head, request: CallRecord, caller: LeaseHolder): ServedParts {
    noteForwarded(head.connection, caller);
    const { methods, refusal } = this.#options;
    const method = methods.get(head.path);
    if (method === undefined) throw new BrokerError('unavailable', `This node does not serve ${head.path}`);
    return { method, metadata: metadataOf(head), request: method.request.decode(request.bytes), refusal };
  }

  #unavailable(why: string): GrpcStatus {
    return this.#options.refusal(new BrokerError('unavailable', why));
  }
}
