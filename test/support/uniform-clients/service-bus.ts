/* Service Bus, with Azure's SDK. */
import type {
  CreateQueueOptions,
  ServiceBusMessage,
  ServiceBusReceivedMessage,
  ServiceBusReceiver,
  ServiceBusSender,
} from '@azure/service-bus';
import {
  PREFETCH,
  type Client,
  type ConsumeOptions,
  type Consumer,
  type Delivery,
  type Endpoint,
  type Message,
  type Protocol,
  type QueueOptions,
} from './client.ts';
import { defined, Inbox, Lifetime, toBuffer, toSeconds } from './parts.ts';
import { LISTENERS, ServiceBusConnection } from './service-bus-connection.ts';

const SUBSCRIPTION = 'all';
const DEDUPLICATES_MS = 600_000;
const LOCK_MS_MIN = 5_000;
const LOCK_MS_MAX = 300_000;
const RAW = { skipParsingBodyAsJson: true, skipConvertingDate: true, maxAutoLockRenewalDurationInMs: 0 };

/** The last of these is the SDK's own error for a receive that begins just after its link has ended. */
const LINK_ENDED =
  /connection|link|session|detach|ECONN|EPIPE|UNREACH|receiver since it is (not open|undefined)/i;

/** Locks end with their node. */
const RETRYABLE_CODES = [
  'ServiceBusy',
  'ServiceTimeout',
  'ServiceCommunicationProblem',
  'MessageLockLost',
  'SessionLockLost',
  'SessionCannotBeLocked',
];

interface EntityOptions extends QueueOptions {
  readonly settings?: CreateQueueOptions;
}

interface ReceiveOptions extends ConsumeOptions {
  /** Locks this session until the consumer's `receiver` is closed. */
  readonly session?: string;
}

interface ServiceBusDelivery extends Delivery {
  readonly position: number;
  readonly message: ServiceBusReceivedMessage;
}

interface ServiceBusConsumer extends Consumer<ServiceBusDelivery> {
  readonly receiver: ServiceBusReceiver;
  reject(deliveries: readonly ServiceBusDelivery[]): Promise<void>;
}

/** `send` and `consume` take any entity's path, such as `orders/$DeadLetterQueue`. A message's key is its session. */
export class ServiceBusClient extends ServiceBusConnection implements Client {
  readonly #endpoint: Endpoint;
  readonly #senders = new Map<string, Promise<ServiceBusSender>>();

  constructor(endpoint: Endpoint, signal?: AbortSignal) {
    super(endpoint, new Lifetime(signal));
    this.#endpoint = endpoint;
  }

  async create(name: string, options: EntityOptions = {}): Promise<void> {
    const settings = { ...sendSettings(options), ...receiveSettings(options), ...options.settings };
    await this.run((abort) => this.admin.createQueue(name, { ...settings, ...abort })).catch(unlessExisting);
  }

  async remove(name: string): Promise<void> {
    await this.run((abort) => this.admin.deleteQueue(name, abort));
  }

  /** Opens the link once, which concurrent first sends would each try to do. */
  sender(name: string): Promise<ServiceBusSender> {
    const open = async (abort: object): Promise<ServiceBusSender> => {
      const sender = this.sdk.createSender(name);
      await sender.createMessageBatch(abort).catch((error: unknown) => {
        this.#senders.delete(name);
        throw error;
      });
      return sender;
    };
    if (!this.#senders.has(name)) this.#senders.set(name, this.run(open));
    return this.#senders.get(name)!;
  }

  async send(name: string, messages: readonly Message[]): Promise<void> {
    const sender = await this.sender(name);
    const encoded = messages.map((message) => encode(message, this.#endpoint.now?.() ?? Date.now()));
    await this.run((abort) => sender.sendMessages(encoded.length === 1 ? encoded[0]! : encoded, abort));
  }

  async consume(
    path: string,
    { prefetch = PREFETCH, session }: ReceiveOptions = {},
  ): Promise<ServiceBusConsumer> {
    const receiver = await this.run(async (abort) =>
      session === undefined
        ? this.sdk.createReceiver(path, RAW)
        : this.sdk.acceptSession(path, session, { ...RAW, ...abort }),
    );
    /** The SDK gives credit for another message when a handler returns. */
    const handlers = new Map<ServiceBusReceivedMessage, () => void>();
    const settle =
      (method: 'completeMessage' | 'abandonMessage' | 'deadLetterMessage') =>
      async (deliveries: readonly ServiceBusDelivery[]): Promise<void> => {
        // rhea merges different outcomes of one turn.
        await new Promise(setImmediate);
        const settleOne = ({ message }: ServiceBusDelivery) =>
          receiver[method](message).finally(() => {
            handlers.get(message)?.();
            handlers.delete(message);
          });
        await this.run(() => Promise.all(deliveries.map(settleOne)));
      };
    const consumer: ServiceBusConsumer = {
      receiver,
      take: (max, waitMs) =>
        this.run(async (abort) =>
          (await receiver.receiveMessages(max, { maxWaitTimeInMs: Math.max(waitMs, 1), ...abort })).map(
            toDelivery,
          ),
        ),
      ack: settle('completeMessage'),
      release: settle('abandonMessage'),
      reject: settle('deadLetterMessage'),
    };
    if (prefetch === 0) return consumer;
    const inbox = new Inbox<ServiceBusDelivery>(this.lifetime);
    const processMessage = (message: ServiceBusReceivedMessage): Promise<void> => {
      inbox.add(toDelivery(message));
      return new Promise((resolve) => handlers.set(message, resolve));
    };
    const processError = async ({ error }: { error: Error }): Promise<void> => {
      inbox.fail(error);
      // The SDK would attach again for ever.
      subscription.close().catch(() => undefined);
    };
    const subscription = await this.run(async (abort) =>
      receiver.subscribe(
        { processMessage, processError },
        { autoCompleteMessages: false, maxConcurrentCalls: prefetch, ...abort },
      ),
    );
    return {
      ...consumer,
      take: inbox.take,
      untaken: inbox.untaken,
      stop: () => this.run(() => subscription.close()),
    };
  }

  async close(): Promise<void> {
    await this.run(() => this.sdk.close()).catch(() => undefined);
    this.cut();
  }

  cut(): void {
    this.lifetime.cut();
  }
}

/** Sends to a topic, and receives from its one subscription. */
class TopicClient extends ServiceBusClient {
  override async create(name: string, options: EntityOptions = {}): Promise<void> {
    const conditions = Object.entries(options.filter ?? {}).map(([key, value]) => `${key} = '${value}'`);
    const rule = { name: 'filter', filter: { sqlExpression: conditions.join(' AND ') } };
    const settings = { ...receiveSettings(options), ...(options.filter && { defaultRuleOptions: rule }) };
    await this.run(async (abort) => {
      await this.admin.createTopic(name, { ...sendSettings(options), ...abort }).catch(unlessExisting);
      await this.admin
        .createSubscription(name, SUBSCRIPTION, { ...settings, ...options.settings, ...abort })
        .catch(unlessExisting);
    });
  }

  override async remove(name: string): Promise<void> {
    await this.run((abort) => this.admin.deleteTopic(name, abort));
  }

  override consume(name: string, options?: ReceiveOptions): Promise<ServiceBusConsumer> {
    return super.consume(`${name}/Subscriptions/${SUBSCRIPTION}`, options);
  }
}

function sendSettings({ isOrdered }: QueueOptions) {
  const duplicateDetectionHistoryTimeWindow = `PT${toSeconds(DEDUPLICATES_MS)}S`;
  return isOrdered ? { requiresDuplicateDetection: true, duplicateDetectionHistoryTimeWindow } : {};
}

function receiveSettings({ leaseMs = LOCK_MS_MAX, deadLetter }: QueueOptions) {
  return {
    lockDuration: `PT${toSeconds(Math.min(Math.max(leaseMs, LOCK_MS_MIN), LOCK_MS_MAX))}S`,
    maxDeliveryCount: deadLetter?.maxDeliveries ?? 1_000_000,
    ...(deadLetter && { forwardDeadLetteredMessagesTo: deadLetter.name }),
  };
}

function unlessExisting(error: unknown): void {
  if ((error as { statusCode?: number }).statusCode !== 409) throw error;
}

function encode(message: Message, now: number): ServiceBusMessage {
  return defined({
    body: toBuffer(message.body),
    messageId: message.id,
    sessionId: message.key,
    partitionKey: message.key,
    contentType: message.contentType,
    correlationId: message.correlationId,
    replyTo: message.replyTo,
    subject: message.subject,
    timeToLive: message.ttlMs,
    scheduledEnqueueTimeUtc: message.delayMs ? new Date(now + message.delayMs) : undefined,
    applicationProperties: message.attributes as ServiceBusMessage['applicationProperties'],
  });
}

export function toDelivery(message: ServiceBusReceivedMessage): ServiceBusDelivery {
  return {
    body: toBuffer(message.body ?? ''),
    attributes: message._rawAmqpMessage.applicationProperties ?? {},
    key: message.sessionId,
    id: message.messageId?.toString(),
    contentType: message.contentType,
    correlationId: message.correlationId?.toString(),
    replyTo: message.replyTo,
    subject: message.subject,
    deliveryCount: message.deliveryCount,
    isRedelivered: (message.deliveryCount ?? 0) > 0,
    position: Number(message.sequenceNumber),
    message,
  };
}

export const serviceBus: Protocol<ServiceBusClient> = {
  name: 'Service Bus',
  ...LISTENERS,
  // Only a session guarantees an order.
  guarantees: {
    order: 'none',
    deduplicatesMs: DEDUPLICATES_MS,
    ack: 'durable',
    hasLease: true,
    deadLetters: 'rejected',
  },
  channelOf: (name) => `servicebus.${name}`,
  connect: async (endpoint, signal) => new ServiceBusClient(endpoint, signal),
  isRetryable(error) {
    const { name, code = '', statusCode, message } = error as Error & { code?: string; statusCode?: number };
    if (statusCode !== undefined) return statusCode === 503;
    if (name !== 'ServiceBusError') return true;
    // The SDK has no code for a connection or a link that has ended.
    return RETRYABLE_CODES.includes(code) || (code === 'GeneralError' && LINK_ENDED.test(message));
  },
};

export const serviceBusTopic: Protocol<ServiceBusClient> = {
  ...serviceBus,
  name: 'Service Bus topic',
  channelOf: (name) => `servicebus.${name}/subscriptions/${SUBSCRIPTION}`,
  connect: async (endpoint, signal) => new TopicClient(endpoint, signal),
};
