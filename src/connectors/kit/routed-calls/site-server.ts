import { BrokerError } from '../../../core/errors.js';
import type { NodeStream, Placement, Site } from '../../../core/ports/placement.js';
import { GrpcFault, type GrpcStatus } from '../grpc-status.js';
import type { Bidi, RoutedMethod, RoutingOptions, Subscription } from './methods.js';
import { RecordStream } from './record-stream.js';
import {
  decodeHead,
  encodeStatus,
  joinRecords,
  Kind,
  metadataOf,
  RecordReader,
  type CallRecord,
  type Head,
} from './records.js';
import { ServedStream, ServedUnary, type ServedParts } from './served-calls.js';

export interface SiteServerOptions {
  readonly routing: RoutingOptions;
  readonly placement: Placement;
  readonly methods: ReadonlyMap<string, RoutedMethod>;
  readonly refusal: (caught: unknown) => GrpcStatus;
  readonly reopen: GrpcStatus;
}

/** Serves what other nodes send here, and ends the streams of sites that have left. */
export class SiteServer {
  readonly #options: SiteServerOptions;
  /** Of this node's clients too. */
  readonly #sites = new Map<Subscription | Bidi, Site>();
  readonly #streams = new Map<RecordStream, ServedStream | undefined>();
  readonly #unaries = new Set<ServedUnary>();
  readonly #undo: readonly (() => void)[];
  #isDraining = false;

  constructor(options: SiteServerOptions) {
    this.#options = options;
    const { placement, routing } = options;
    this.#undo = [
      placement.serve(routing.name, {
        call: (body, signal) => this.#call(body, signal),
        stream: (stream) => this.#stream(stream),
      }),
      placement.watch(() => {
        for (const [call, site] of this.#sites) if (this.#hasLeft(site)) call.cut(options.reopen);
      }),
    ];
  }

  /** Ends the stream when the site leaves this node. */
  bind(call: Subscription | Bidi, site: Site): void {
    this.#sites.set(call, site);
    call.on('close', () => this.#sites.delete(call));
  }

  drain(): void {
    this.#isDraining = true;
    for (const call of this.#streams.values()) call?.cut(this.#options.reopen);
  }

  stop(): void {
    this.drain();
    for (const undo of this.#undo) undo();
    for (const call of this.#unaries) call.cut(this.#unavailable('The server is shutting down'));
    for (const records of this.#streams.keys()) records.abort();
  }

  #hasLeft(site: Site): boolean {
    const { placement, routing } = this.#options;
    if (placement.owns(site)) return false;
    if (site === 'home') return true;
    // A channel that was deleted counts as at home; what its streams are told is for their handlers to say.
    const { broker } = routing.context;
    return (
      ('log' in site ? broker.logStats(site.log) : broker.queueStats(broker.baseOf(site.queue))) !== undefined
    );
  }

  async #call(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const [head, request] = new RecordReader().push(body);
    if (head === undefined || request === undefined)
      throw new BrokerError('internal', 'A forwarded call has no request message');
    let parts: ServedParts;
    try {
      parts = this.#partsOf(decodeHead(head.bytes), request);
    } catch (caught) {
      // A request that came as JSON meets the limit on protobuf fields only here.
      if (caught instanceof GrpcFault) return joinRecords([Kind.status, encodeStatus(caught.status)]);
      throw caught;
    }
    await this.#options.placement.current();
    signal.throwIfAborted();
    return new Promise((resolve) => {
      const giveUp = (): void =>
        call.cut(this.#unavailable('The node that forwarded the call has disconnected'));
      const call = new ServedUnary(parts, (answer) => {
        this.#unaries.delete(call);
        signal.removeEventListener('abort', giveUp);
        resolve(answer);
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

  async #stream(stream: NodeStream): Promise<void> {
    const records = new RecordStream(stream);
    let head: Head | undefined;
    let call = undefined as ServedStream | undefined;
    this.#streams.set(records, undefined);
    try {
      await this.#options.placement.current();
      await records.read((record) => {
        if (record.kind === Kind.leaving) call?.cut(this.#options.reopen);
        else if (call !== undefined) call.take(record);
        else if (head === undefined) head = decodeHead(record.bytes);
        else {
          const parts = this.#partsOf(head, record);
          call = new ServedStream(parts, records);
          this.#streams.set(records, call);
          this.#begin(call, parts, head.site);
        }
      });
    } catch {
      // The node of the client tells it that the way broke.
      records.abort();
    }
    try {
      call?.closed();
    } finally {
      await records.end();
      this.#streams.delete(records);
    }
  }

  #begin(call: ServedStream, { method, refusal }: ServedParts, site: Site): void {
    if (this.#isDraining || this.#hasLeft(site)) {
      call.fail(this.#options.reopen);
      return;
    }
    this.bind(call, site);
    try {
      method.handler(call as never);
      call.release();
    } catch (caught) {
      call.fail(refusal(caught));
    }
  }

  #partsOf(head: Head, request: CallRecord): ServedParts {
    const { methods, refusal } = this.#options;
    const method = methods.get(head.path);
    if (method === undefined) throw new BrokerError('unavailable', `This node does not serve ${head.path}`);
    return { method, metadata: metadataOf(head), request: method.request.decode(request.bytes), refusal };
  }

  #unavailable(why: string): GrpcStatus {
    return this.#options.refusal(new BrokerError('unavailable', why));
  }
}
