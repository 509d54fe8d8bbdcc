import * as v from 'valibot';
import { declaredSchemas, declaredSubscriptions, declaredTopics } from './declared/schema.ts';
import { allowListSetting } from '../../transport/outgoing/allow-list-setting.ts';
import {
  choiceSetting,
  commaListSetting,
  declarationsSetting,
  devVariable,
  relaxedInDev,
  portSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { textLike } from '../../input/schemas/shapes.ts';

export const DEFAULT_PROJECT = 'polymq';

const count = (fallback: number, what: string) => wholeSetting([1], fallback, what);

/** Settings of the Pub/Sub connector: `CONNECTORS_PUB_SUB_*`. */
export const gcpConfigSchema = v.object({
  port: portSetting(8085, 'Port of the Pub/Sub gRPC and REST APIs. Point `PUBSUB_EMULATOR_HOST` at it.'),
  extraPorts: commaListSetting(
    textLike(/^(\d{1,5}(\s*,\s*\d{1,5})*)?$/, 'a comma-separated list of ports'),
    '',
    "Comma-separated further ports of the same APIs. The dev image opens 8681 and 8682, the ports of the emulator's popular images.",
  ),
  emulatorControls: relaxedInDev(
    switchSetting(
      "Serve `POST /reset`, which deletes all Pub/Sub resources, and `POST /shutdown`, which stops the broker, as Google's emulator does.",
    ),
    true,
  ),
  advertisedEndpoint: textSetting(
    '',
    'The `host:port` to display as the address for clients. It is informational and is never sent to clients.',
  ),
  defaultProject: setting(
    textLike(/^[A-Za-z0-9][A-Za-z0-9._:-]{0,254}$/, 'a project id'),
    DEFAULT_PROJECT,
    'Project of the topics and subscriptions that are declared without one. With namespaces, its resources keep their plain channel names.',
  ),
  maxMessageBytes: count(
    10_485_760,
    'Maximum size of a publish request in bytes, which also limits the size of a message.',
  ),
  defaultAckDeadlineSeconds: wholeSetting(
    [10, 600],
    10,
    'Ack deadline in seconds for subscriptions that are created without one. With exactly-once delivery, it is at least 60.',
  ),
  maxOutstandingMessages: count(
    1000,
    'Maximum number of unacknowledged messages on one StreamingPull stream.',
  ),
  maxInflightPerSubscription: count(
    20_000,
    'Maximum number of delivered but unacknowledged messages per subscription.',
  ),
  maxConcurrentPolls: count(1024, 'Maximum number of Pull calls that wait for messages at the same time.'),
  pushAllow: allowListSetting('push subscriptions may deliver to'),
  pushAllowHttp: relaxedInDev(
    switchSetting(
      'Accept `http:` push endpoints on any host. By default they must be on this machine; Google requires `https:`.',
    ),
    true,
  ),
  pushFormat: choiceSetting(
    ['pubsub', 'cloudevents'],
    'pubsub',
    "With `cloudevents`, every wrapped push also has the headers of a CloudEvent, as Eventarc sends it to Google's Functions Framework.",
  ),
  acceptExports: relaxedInDev(
    switchSetting(
      'Create BigQuery, Cloud Storage and Bigtable subscriptions. They keep their messages and export nothing.',
    ),
    true,
  ),
  maxSeekReplay: count(
    1_000_000,
    'Maximum number of acknowledged messages that one Seek restores. A Seek that would restore more fails.',
  ),
  keepAcked: switchSetting(
    "Keep every message in its topic's log for at least 7 days, for readers of other protocols. When off, a message is removed a minute " +
      'or two after it was published, once every subscription has acknowledged it and no retention setting or snapshot needs it.',
    true,
  ),
  streamCloseSeconds: count(
    1800,
    'Seconds after which a StreamingPull stream is closed. Client libraries reconnect automatically.',
  ),
  transforms: switchSetting(
    'Run JavaScript message transforms. When off, new transforms are refused, topics that have one refuse publishes, and subscriptions that have one keep their messages.',
    true,
  ),
  projects: devVariable(
    declarationsSetting(
      textLike(
        /^\s*([^\s,]+\s*,|[^\s,:]+\s*$)/,
        'a project followed by its topics, such as my-project,topic:subscription',
      ),
      'The declared topics and subscriptions, each item as `project,topic,topic:subscription:subscription`.',
    ),
    { name: 'PUBSUB_PROJECT', isNumbered: true, warns: true },
  ),
  schemas: declaredSchemas,
  topics: declaredTopics,
  subscriptions: declaredSubscriptions,
});

export type GcpConfig = v.InferOutput<typeof gcpConfigSchema>;

/** Limits that are not configurable. */
export const GCP_LIMITS = {
  /** Messages of one Publish request. */
  publishMessagesMax: 1000,
  /**
   * The transport accepts this much more than `maxMessageBytes`, so that an oversized request gets
   * Pub/Sub's own text and a trace of its messages.
   */
  receiveMarginBytes: 2 * 1024 * 1024,
  attributesMax: 100,
  attributeKeyBytesMax: 256,
  attributeValueBytesMax: 1024,
  orderingKeyBytesMax: 1024,
  /**
   * The maximum size of a response with several messages. A larger message is sent on its own.
   * Plain gRPC clients accept 4 MiB.
   */
  responseBytes: 3_500_000,
  pullMessagesMax: 1000,
  /** How long a unary Pull waits for its first message. */
  pullWaitMs: 4000,
  /** How long before the client's own deadline an empty answer goes out. */
  pullDeadlineMarginMs: 250,
  ackDeadlineSecondsMin: 10,
  ackDeadlineSecondsMax: 600,
  /** The body bytes that may be dispatched to one stream before its client has read them. */
  streamWindowBytes: 8 * 1024 * 1024,
  /** The unacknowledged body bytes on one stream, if the client sets no limit. */
  streamOutstandingBytes: 100 * 1024 * 1024,
  pageSizeMax: 1000,
  pageSizeDefault: 100,
  /** A client that confirms receipt, by extending the message lease, does so within this time. */
  confirmMs: 2000,
  /**
   * When a stream ends, the leases of the messages that its client has not seen are shortened to
   * this.
   */
  unseenLeaseMs: 1000,
  /**
   * The minimum interval between two checks for expired message leases of a subscription's streams.
   */
  leaseCheckMs: 250,
  /** The interval between sweeps for expired snapshots and subscriptions. */
  tidyMs: 60_000,
  /** How long a topic's log keeps every message when `keepAcked` is off, so that live readers of other protocols miss none. */
  ackedKeptMs: 60_000,
  filterBytesMax: 256,
} as const;
