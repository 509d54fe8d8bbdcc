import type { Broker } from '../../../core/broker-api.ts';
import type { Commit, CommitResult } from '../../../core/commit-types.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { LogSubscription, SubscribeRequest } from '../../../core/log-types.ts';
import type { InjectedFault } from '../../../core/ports/faults.ts';
import type { Consumer, ConsumeRequest, SendOutcome } from '../../../core/queue-types.ts';
import type { SendOptions } from '../../../core/send-types.ts';
import { withMethods } from './with-methods.ts';
import type { OutgoingMessage } from '../../../core/message.ts';

type FaultyCalls = Pick<
  Broker,
  | 'send'
  | 'append'
  | 'appendPacked'
  | 'receive'
  | 'consume'
  | 'settle'
  | 'readLog'
  | 'subscribe'
  | 'commit'
  | 'receiveParked'
  | 'groupLocks'
>;

/** The same broker, except that the test API's faults apply to sends, receives, locks, consumers, acknowledgements and reads of logs. */
export function withFaults(broker: Broker, faults: Faults): Broker {
  return withMethods(broker, faultyCalls(broker, faults));
}

function faultyCalls(broker: Broker, faults: Faults): FaultyCalls {
  const { calls } = faults;
  const faulty: FaultyCalls = {
    send: (messages, options) => {
      if (!faults.isActive) return broker.send(messages, options);
      const subjects = messages.map(({ channel, id }) => ({ resource: channel, messageId: id }));
      return calls.run(
        { operation: 'send', subjects },
        () =>
          options.allOrNothing === true
            ? broker.send(messages, options)
            : sendEach(broker, faults, messages, options),
        (outcomes) =>
          outcomes.flatMap((one) => (one.ok ? [{ resource: one.channel, messageId: one.id }] : [])),
      );
    },
    append: (events, options) => {
      if (!faults.isActive) return broker.append(events, options);
      const subjects = events.map(
        ({ channel, id }) => ({ resource: channel, messageId: id, resourceKind: 'log' }) as const,
      );
      return calls.run(
        { operation: 'send', subjects },
        () => broker.append(events, options),
        (results) => subjects.map((subject, i) => ({ ...subject, messageId: results[i]?.id })),
      );
    },
    appendPacked: (events) => faulty.append(events.unpack()),
    receive: (request) => calls.receive(broker, request),
    receiveParked: (request) =>
      calls.receive(
        { receive: () => broker.receiveParked(request), settle: (settled) => broker.settle(settled) },
        { ...request, max: request.sequences.length, waitMs: 0 },
      ),
    groupLocks: { ...broker.groupLocks, acquire: (request) => calls.acquire(broker.groupLocks, request) },
    commit: (request) => (faults.isActive ? commit(broker, faults, request) : broker.commit(request)),
    consume: (request) => consume(broker, faults, request),
    readLog: (request) => calls.readLog(request.channel, () => broker.readLog(request)),
    subscribe: (request) => subscribe(broker, faults, request),
    settle: (request) =>
      request.settlement.kind === 'ack'
        ? calls.acknowledge(request.tokens, () => broker.settle(request))
        : broker.settle(request),
  };
  return faulty;
}

/** Sends the messages that no `partial` fault refuses. */
async function sendEach(
  broker: Broker,
  { calls }: Faults,
  messages: readonly OutgoingMessage[],
  options: SendOptions,
): Promise<readonly SendOutcome[]> {
  const errors = messages.map(({ channel, id }) =>
    calls.failEntry('send', { resource: channel, messageId: id }),
  );
  const outcomes = await broker.send(
    messages.filter((_, i) => errors[i] === undefined),
    options,
  );
  let next = 0;
  return errors.map((error) =>
    error === undefined ? (outcomes[next++] as SendOutcome) : { ok: false, error },
  );
}

/** A commit gets the faults of its acknowledgements and of its sends, as a whole. */
function commit(broker: Broker, { calls }: Faults, request: Commit): Promise<CommitResult> {
  const { settlements = [], sends = [] } = request;
  const acks = settlements.flatMap(({ token, outcome }) => (outcome === 'ack' ? token : []));
  const subjects = sends.map(({ channel, id }) => ({ resource: channel, messageId: id }));
  return calls.acknowledge(acks, () =>
    calls.run(
      { operation: 'send', subjects },
      () => broker.commit(request),
      ({ sent }) => sent.map(({ channel, id }) => ({ resource: channel, messageId: id })),
    ),
  );
}

/** A `disconnect` fault cancels the consumer, with the fault as the reason. */
function consume(broker: Broker, { calls }: Faults, request: ConsumeRequest): Consumer {
  let consumer: Consumer | undefined;
  const stopListening = calls.listen({ resource: request.channel }, (fault) => {
    consumer?.cancel();
    request.onCancel(fault);
  });
  const onCancel: ConsumeRequest['onCancel'] = (reason) => {
    stopListening();
    request.onCancel(reason);
  };
  try {
    const started = (consumer = broker.consume({ ...request, onCancel }));
    return {
      get active() {
        return started.active;
      },
      grant: (messages, bytes) => started.grant(messages, bytes),
      cancel() {
        stopListening();
        started.cancel();
      },
    };
  } catch (error) {
    stopListening();
    throw error;
  }
}

/** A `disconnect` fault closes the subscription, and `next` rejects with the fault. */
function subscribe(broker: Broker, { calls }: Faults, request: SubscribeRequest): LogSubscription {
  let subscription: LogSubscription | undefined;
  let disconnect: InjectedFault | undefined;
  const stopListening = calls.listen({ resource: request.channel, resourceKind: 'log' }, (fault) => {
    disconnect = fault;
    subscription?.close();
  });
  try {
    const opened = (subscription = broker.subscribe(request));
    return {
      async next(max) {
        const events = await opened.next(max);
        if (disconnect !== undefined) throw disconnect;
        return events;
      },
      advance: (sequence) => opened.advance(sequence),
      close() {
        stopListening();
        opened.close();
      },
    };
  } catch (error) {
    stopListening();
    throw error;
  }
}
