// The Kafka connector's background parts on a broker in memory, without sockets.
import * as v from 'valibot';
import { MessageEvents } from '../../../src/core/ports/observer.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { SeededIds } from '../../../src/base/ids.ts';
import { settings } from '../../../src/connectors/kafka/config.ts';
import { FORMAT, translator } from '../../../src/connectors/kafka/records/translator.ts';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { Topics } from '../../../src/connectors/kafka/topics/topics.ts';
import { buildBatch, type NewRecord } from '../../../src/connectors/kafka/wire/batch/build.ts';
import {
  NO_PRODUCER,
  type BatchReadRequest,
  type BatchRewriteRequest,
  type NewBatch,
} from '../../../src/core/batch-types.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { RecordingLog } from '../core/disk-store.ts';
import { quietTurns } from '../harness/turns.ts';
import { LOCAL_PLACEMENT } from '../../../src/core/ports/placement.ts';

export class CoreRig {
  readonly config = v.parse(settings, { connectors: { kafka: { externalSchemaRegistry: {} } } }).connectors
    .kafka;
  readonly #tracked: Promise<unknown>[] = [];
  readonly clock = Object.assign(new ManualClock(), {
    track: (work: Promise<unknown>) => void this.#tracked.push(work),
  });
  readonly ids = new SeededIds(1);
  readonly log = new RecordingLog();
  readonly events = new MessageEvents();
  journal!: MemoryJournal;
  broker!: OpenBroker;
  /** How many more writes `ownBroker` makes before it refuses all. */
  writesLeft = Infinity;
  /** A refused write still takes effect, as when its answer is lost. */
  losesAnswers = false;
  refusedWrites = 0;
  reads = 0;

  async open(image?: MemoryImage): Promise<this> {
    this.journal = new MemoryJournal({ extentBytes: 64 * 1024, ...(image && { image }) });
    this.broker = await openBroker({
      clock: this.clock,
      log: this.log,
      journal: this.journal,
      events: this.events,
    });
    this.broker.registerTranslator(FORMAT, translator);
    this.writesLeft = Infinity;
    return this;
  }

  /** What the connector's parts are given. */
  get context() {
    const { clock, ids, log, broker } = this;
    const { batches } = broker;
    const ownBroker: Pick<OpenBroker, 'registry' | 'change' | 'logStats' | 'batches'> = {
      registry: broker.registry,
      logStats: (channel) => broker.logStats(channel),
      change: (changes) => this.#write(() => broker.change(changes)),
      batches: Object.assign(Object.create(null), {
        describe: batches.describe.bind(batches),
        measure: batches.measure.bind(batches),
        read: (request: BatchReadRequest) => {
          this.reads++;
          return batches.read(request);
        },
        rewrite: (request: BatchRewriteRequest) => this.#write(() => batches.rewrite(request)),
        append: (batch: NewBatch) => this.#write(() => batches.append(batch)),
      }),
    };
    return { placement: LOCAL_PLACEMENT, events: this.events, clock, ids, log, ownBroker };
  }

  async #write<T>(write: () => Promise<T>): Promise<T> {
    if (this.writesLeft-- > 0) return write();
    this.refusedWrites++;
    if (this.losesAnswers) await write();
    throw new BrokerError('unavailable', 'The write was refused');
  }

  get topics(): Topics {
    return new Topics(this.config, { ...this.context, ownBroker: this.broker });
  }

  append(topic: string, records: readonly NewRecord[], more: Partial<NewBatch> = {}) {
    return this.broker.batches.append({
      channel: channelOf(topic),
      kind: 'records',
      body: buildBatch(records, { isTransactional: more.kind === 'transactional' }),
      count: Math.max(records.length, 1),
      maxTime: 0,
      producerId: NO_PRODUCER,
      producerEpoch: 0,
      firstSequence: 0,
      clientId: '',
      ...more,
    });
  }

  /** The committed records of partition 0, as `offset:value`. */
  async committed(topic: string): Promise<string[]> {
    const events = await this.broker.readLog({ channel: channelOf(topic), fromSequence: 1, max: 1e6 });
    return events.map(({ sequence, message }) => `${sequence - 1}:${Buffer.from(message.body).toString()}`);
  }

  /** Moves the clock, and lets the work that fell due run. Work that waits for I/O must be tracked. */
  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await Promise.all(this.#tracked.splice(0));
    await quietTurns(20);
  }
}
