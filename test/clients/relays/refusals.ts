/* Every way in which the broker refuses or holds back a relay's copy. */
import { expect, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { LocalBroker } from '../../../src/core/local-broker.ts';
import type { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { RefusalCause } from '../../../src/transport/publishes/refusal-causes.ts';
import type { AmqpClient } from '../../support/uniform-clients/amqp.ts';
import type { Relay } from './relays.ts';

/** A broker on which every relay holds its originals, and has not yet sent their copies. */
export interface Stage {
  readonly server: RunningBroker;
  readonly journal: MemoryJournal;
  readonly admin: AmqpClient;
  /** Each is the name of a queue, and of an exchange that leads to it. */
  readonly targets: readonly string[];
  revokeWriteRight(): void;
}

/** `left-to-client` and `unroutable` are the only losses that docs/reference/delivery.md allows. `safe` is `kept` or `forwarded`. */
export type Expectation = 'kept' | 'forwarded' | 'safe' | 'left-to-client' | 'unroutable';

export type Timing = 'right behind its copy' | 'after a round trip' | 'after the answer';

export interface Refusal {
  readonly name: string;
  /** The causes of the product's table that it must bring about. */
  readonly causes: readonly RefusalCause[];
  readonly config?: ConfigOverrides;
  readonly queueArguments?: object;
  readonly isToExchange?: true;
  readonly isInvalid?: true;
  readonly bodyBytes?: number;
  /** Runs before the copies are sent. */
  readonly begin?: (stage: Stage) => unknown;
  /** Runs after the acknowledgements are sent. A refusal that has this step holds the copies back until then, so no round trip is possible. */
  readonly end?: (stage: Stage) => unknown;
  /** Default: `kept`. */
  readonly expected?: (relay: Relay, timing: Timing) => Expectation;
}

const MESSAGE_BYTES_MAX = 2000;
const MEMORY_BYTES_MAX = 16 * 2 ** 20;
const BALLAST = channelName('amqp.default.target-ballast');

async function storeBallast({ server }: Stage, bytes: number): Promise<void> {
  await server.broker.change([{ do: 'create-queue', channel: BALLAST, settings: { durable: false } }]);
  await server.broker.send([{ channel: BALLAST, body: Buffer.alloc(bytes) }], { form: 'send' });
}

function failWrite(error: BrokerError): Pick<Refusal, 'begin' | 'end' | 'expected'> {
  return {
    begin: ({ journal }) => (journal.faults.holdCommits = true),
    end({ journal }) {
      journal.faults.holdCommits = false;
      journal.faults.failNextGroup = error;
      journal.commit();
    },
    expected: () => 'safe',
  };
}

const unlessAnswered = ({ getsAnswers }: Relay): Expectation => (getsAnswers ? 'left-to-client' : 'kept');

/** A client that has the answer to a copy which can never be stored must be able to acknowledge the original. */
const untilAnswered =
  (isAnswered: (relay: Relay) => boolean) =>
  (relay: Relay, timing: Timing): Expectation =>
    isAnswered(relay) && timing === 'after the answer' ? 'left-to-client' : 'kept';

/** The others get an answer and go on, or have asked for none. */
const endsAtFullQueue = ({ name }: Relay): boolean => /transaction$|receipts$|^MQTT 3/.test(name);

const isUnsettledAmqp10 = ({ name }: Relay): boolean => name.startsWith('AMQP 1.0, unsettled');

export const REFUSALS: readonly Refusal[] = [
  { name: 'no refusal', causes: [], expected: () => 'forwarded' },
  {
    name: 'a storage quota',
    causes: ['storage-quota'],
    config: { quotas: { storage: [{ name: 'full', channels: ['amqp.default.target-*'], bytes: 1000 }] } },
    begin: (stage) => storeBallast(stage, 2000),
  },
  {
    name: 'a rate quota',
    causes: [],
    config: { quotas: { users: [{ name: 'relay', bytesPerSecond: 24_000 }] } },
    bodyBytes: 1000,
    expected: () => 'forwarded',
  },
  {
    name: 'a disk alarm that ends',
    causes: ['unavailable'],
    begin: ({ journal }) => (journal.faults.lowSpace = true),
    end: ({ journal }) => (journal.faults.lowSpace = false),
    expected: () => 'safe',
  },
  {
    name: 'a memory alarm that ends',
    causes: ['unavailable'],
    config: { store: { memoryMaxBytes: MEMORY_BYTES_MAX } },
    async begin(stage) {
      await storeBallast(stage, MEMORY_BYTES_MAX);
      await expect.poll(() => stage.server.broker.resourceAlarms()).not.toEqual([]);
    },
    end: ({ server }) => server.broker.change([{ do: 'delete-queue', channel: BALLAST }]),
    expected: () => 'safe',
  },
  {
    name: 'a stop during a disk alarm',
    causes: ['unavailable'],
    begin: ({ journal }) => (journal.faults.lowSpace = true),
    end: ({ server }) => server.stop(0),
  },
  {
    name: 'a core that is stopping',
    causes: ['stopping'],
    ...failWrite(new BrokerError('draining', 'The broker is shutting down')),
  },
  {
    name: 'a failed write',
    causes: ['internal-error'],
    ...failWrite(new BrokerError('internal', 'The disk has failed')),
  },
  {
    name: 'a full queue',
    causes: ['queue-full'],
    queueArguments: { 'x-max-length': 0, 'x-overflow': 'reject-publish' },
    expected: (relay) => (endsAtFullQueue(relay) ? 'kept' : 'left-to-client'),
  },
  {
    name: 'a deleted queue',
    causes: ['missing-target'],
    async begin({ admin, targets }) {
      for (const target of targets) await admin.channel.deleteQueue(target);
    },
    expected: ({ hasLinkToTarget }) => (hasLinkToTarget ? 'kept' : 'unroutable'),
  },
  {
    name: 'a deleted exchange',
    causes: ['missing-target'],
    isToExchange: true,
    async begin({ admin, targets }) {
      for (const target of targets) await admin.channel.deleteExchange(target);
    },
    // MQTT's exchange cannot be deleted.
    expected: (relay, timing) =>
      relay.isMqtt
        ? 'forwarded'
        : untilAnswered((one) => isUnsettledAmqp10(one) && !one.hasLinkToTarget)(relay, timing),
  },
  {
    name: 'an access rule',
    causes: ['access-denied'],
    begin: (stage) => stage.revokeWriteRight(),
    // The other protocols end the channel, link or connection.
    expected: (relay) => (relay.isMqtt ? unlessAnswered(relay) : 'kept'),
  },
  {
    name: 'a size limit',
    causes: ['too-large', 'link-ended'],
    config: {
      connectors: {
        amqp: { maxMessageSize: MESSAGE_BYTES_MAX },
        mqtt: { capabilities: { maxPacketSizeBytes: MESSAGE_BYTES_MAX } },
      },
    },
    bodyBytes: 2 * MESSAGE_BYTES_MAX,
    expected: untilAnswered(isUnsettledAmqp10),
  },
  {
    name: 'an invalid message',
    causes: ['invalid-message'],
    isInvalid: true,
    expected: untilAnswered((relay) => isUnsettledAmqp10(relay) || relay.name === 'STOMP, receipts'),
  },
  {
    name: 'a copy that only the core finds invalid',
    causes: ['invalid-message'],
    begin() {
      const error = new BrokerError('invalid-argument', 'The queue cannot store this message');
      vi.spyOn(LocalBroker.prototype, 'send').mockImplementation(async (messages) =>
        messages.map(() => ({ ok: false, error })),
      );
    },
    expected: untilAnswered(({ getsAnswers }) => getsAnswers === true),
  },
  {
    name: 'an injected error',
    causes: ['injected-fault'],
    config: { testApi: { enable: true } },
    begin({ server }) {
      for (const channel of ['amqp.default.target-*', 'mqtt.target-*'])
        server.testApi!.faults.add({ channel, kind: 'error', operation: 'send' });
    },
    expected: unlessAnswered,
  },
];
