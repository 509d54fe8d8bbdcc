import { holderOf } from '../../../base/memory/holder.ts';
import { unpinned } from '../../../base/memory/owned-bytes.ts';
import { BrokerError } from '../../../core/errors.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import type { Peer } from '../connection/peer.ts';
import { mqttErrorOf } from '../errors.ts';
import { expiryOf, type Message } from '../messages/message.ts';
import { reportRefused, requireTopics } from '../publishing/incoming.ts';
import { PRESENT } from '../sessions/deliveries.ts';
import { putState } from '../store/state-map.ts';
import { encodeAcknowledgement } from '../wire/encode.ts';
import type { Publish } from '../wire/packets.ts';
import { MqttError, REASON } from '../wire/reasons.ts';
import type { PublishGrant } from '../../../core/access/grants.ts';
import { requireUnreserved } from '../topics/reserved.ts';
import type { RecordedPublish, Refusal } from '../../../transport/publishes/publish-ledger.ts';
import { RoomWait, type ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import { refusalCauseOf, type RefusalCause } from '../../../transport/publishes/refusal-causes.ts';

type Header = Pick<Publish, 'qos' | 'packetId'>;

/** Section 3.3. With QoS 2, the message is passed on at once, and its identifier is kept until the PUBREL. */
export function publish(peer: Peer, packet: Publish): Promise<void> | undefined {
  const pause = peer.client.quota?.pace({ messages: 1, bytes: packet.payload.length });
  if (pause === undefined) receive(peer, packet);
  return pause?.then(() => {
    if (!peer.connection.isClosed) receive(peer, packet);
  });
}

/** No later packet is read while a PUBLISH waits for its user's quota, so it is recorded after that pause. */
function receive(peer: Peer, packet: Publish): void {
  const expectsAnswer = packet.qos > 0 && peer.connection.version === 5;
  peer.publishes.receive(expectsAnswer, unansweredRefusalOf, (recorded) => {
    const message = messageOf(peer, packet);
    const mayWait =
      peer.roomWait !== undefined || (expectsAnswer && peer.session.deliveries?.hasOriginals === true);
    if (!mayWait || !waitsForRoom(peer, packet, message, recorded)) passOn(peer, packet, message, recorded);
  });
}

/** Returns true if the message waits for room, or behind one that does. */
function waitsForRoom(peer: Peer, packet: Publish, given: Message, recorded: RecordedPublish): boolean {
  const { connection } = peer;
  const { clock, socket } = connection.context;
  let message = given;
  const findLimit = (): ReachedLimit | undefined =>
    recorded.expectsAnswer ? reachedLimitOf(peer, message) : undefined;
  peer.roomWait ??= new RoomWait(peer.publishes, clock, holderOf(socket));
  if (!peer.roomWait.mustWait(findLimit)) return false;
  message = { ...given, payload: unpinned(given.payload), forwarded: unpinned(given.forwarded) };
  const header = { qos: packet.qos, packetId: packet.packetId };
  peer.roomWait.add({
    bytes: message.payload.length + message.forwarded.length + message.topic.length,
    findLimit,
    run() {
      try {
        passOn(peer, header, message, recorded);
      } catch (caught) {
        recorded.refuse(unansweredRefusalOf(caught));
        connection.end(caught);
      }
    },
  });
  return true;
}

function reachedLimitOf(peer: Peer, message: Message): ReachedLimit | undefined {
  const { mapping, publisher } = peer.connection.shared;
  try {
    if (mapping?.owns(message.topic) === true) return mapping.reachedLimitOf(peer.client, message.topic);
    peer.grantTo(message.topic);
    return publisher.reachedLimitOf(message);
  } catch {
    // The publish itself meets the same error, and reports it.
    return undefined;
  }
}

function causeOf(error: unknown): RefusalCause {
  return error instanceof MqttError ? 'invalid-message' : refusalCauseOf(error);
}

function unansweredRefusalOf(error: unknown): Refusal {
  return { cause: causeOf(error), isAnswered: false };
}

function passOn(peer: Peer, packet: Header, message: Message, recorded: RecordedPublish): void {
  const { connection, session, client } = peer;
  const { shared, replies } = connection;
  const { qos, packetId } = packet;
  shared.traffic.publishesReceived++;
  shared.traffic.payloadBytesReceived += message.payload.length;
  if (qos === 2 && isRepeat(peer, packetId)) {
    recorded.accept('repeat');
    return;
  }
  const state =
    qos === 2 && session.isDurable ? putState(session.stateKey('received', packetId), PRESENT) : undefined;
  const mustFollow = !replies.isEmpty;
  const reply = replies.begin(message.payload.length + message.forwarded.length + message.topic.length);
  const done = (error: unknown, isMatched: boolean): void => {
    if (error === undefined) {
      replies.finish(reply, () => {
        confirm(peer, packet, isMatched);
        recorded.accept(isMatched ? 'stored' : 'unroutable');
      });
      return;
    }
    const wasStored = dropsConnection(error) && error.faultKind === 'lose-response';
    if (qos === 2 && !wasStored) session.received?.delete(packetId);
    reportRefused(
      peer,
      message,
      error instanceof MqttError ? new BrokerError('invalid-argument', error.message) : error,
    );
    const finish = (): void => replies.finish(reply, () => refuse(peer, packet, recorded, error));
    const answer = recorded.expectsAnswer
      ? (): void => recorded.whenAnswerable(causeOf(error), finish)
      : finish;
    // A full queue of the bridged exchange refuses a message whose identifier has been stored. The client may use that one again.
    if (state !== undefined && isMatched && BrokerError.from(error).kind === 'limit')
      shared.writer.forget(session.stateKey('received', packetId), answer);
    else answer();
  };
  try {
    requireUnreserved(message.topic);
  } catch (error) {
    done(error, false);
    return;
  }
  const mapped = shared.mapping?.publish(peer, message, state);
  if (mapped !== undefined)
    return void mapped.then(
      () => done(undefined, true),
      (error: unknown) => done(error, false),
    );
  let grant: PublishGrant;
  try {
    grant = peer.grantTo(message.topic);
  } catch (error) {
    done(error, false);
    return;
  }
  shared.publisher.publishForClient(grant, {
    message,
    clientId: client.clientId,
    sender: session,
    backlog: replies,
    state,
    mustFollow,
    done,
  });
}

function messageOf(peer: Peer, packet: Publish): Message {
  const { shared, context } = peer.connection;
  const { payload, qos, retain, properties } = packet;
  const topic = peer.topicOf(packet);
  requireTopics(topic, properties);
  const secondsMax = shared.config.capabilities.maxMessageExpirySeconds;
  const expires = properties.messageExpiry !== undefined || secondsMax > 0;
  const expiresAt = expires ? expiryOf(properties.messageExpiry, secondsMax, context.clock.now()) : 0;
  return { topic, payload, qos, retain, forwarded: properties.forwarded, expiresAt };
}

/** Notes the identifier of a QoS 2 message. A repeat is only acknowledged again [MQTT-4.3.3-10]. */
function isRepeat(peer: Peer, packetId: number): boolean {
  const { replies, shared, version } = peer.connection;
  const received = (peer.session.received ??= new Set());
  if (received.has(packetId)) {
    // The first one may still fail.
    replies.finish(replies.begin(0), () =>
      peer.acknowledge('pubrec', packetId, received.has(packetId) ? REASON.success : REASON.unspecifiedError),
    );
    return true;
  }
  // Too many QoS 1 messages only slow a client down, because some libraries ignore the Receive Maximum.
  const { receiveMaximum } = shared.config.capabilities;
  if (version === 5 && received.size >= receiveMaximum)
    throw new MqttError(
      REASON.receiveMaximumExceeded,
      `More than ${receiveMaximum} QoS 2 messages wait for their PUBREL`,
    );
  received.add(packetId);
  return false;
}

function confirm(peer: Peer, { qos, packetId }: Header, isMatched: boolean): void {
  if (qos === 1)
    peer.acknowledge('puback', packetId, isMatched ? REASON.success : REASON.noMatchingSubscribers);
  else if (qos === 2) peer.acknowledge('pubrec', packetId);
}

/** Without an acknowledgement that can say no, closing the connection is the only way not to drop the message silently. */
function refuse(peer: Peer, { qos, packetId }: Header, recorded: RecordedPublish, error: unknown): void {
  const { kind } = error instanceof MqttError ? { kind: undefined } : BrokerError.from(error);
  const mustClose = dropsConnection(error) || kind === 'draining' || kind === 'internal';
  if (mustClose || !recorded.expectsAnswer || peer.connection.isClosed) {
    peer.fail(error);
    recorded.refuse(unansweredRefusalOf(error));
    return;
  }
  const { reason, message } = mqttErrorOf(error, 'puback');
  peer.answer(
    (text) => encodeAcknowledgement(5, qos === 1 ? 'puback' : 'pubrec', packetId, reason, text),
    message,
  );
  recorded.refuse({ cause: causeOf(error), isAnswered: true });
}
