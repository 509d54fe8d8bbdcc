import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { Connection } from '../connection/connection.ts';
import { Peer } from '../connection/peer.ts';
import { NEVER } from '../config.ts';
import { requireTopics } from '../publishing/incoming.ts';
import type { Will } from '../publishing/wills.ts';
import { PREFIX } from '../topics/names.ts';
import { encodeConnack } from '../wire/encode.ts';
import type { Connect } from '../wire/packets.ts';
import { MqttError, REASON } from '../wire/reasons.ts';
import type { Credentials, Logins } from '../../kit/access/logins.ts';
import { qualifiedName } from '../../../core/access/groups.ts';
import { sessionIdOf } from '../sessions/session-ids.ts';

/** Section 3.1. */
export async function connect(connection: Connection, packet: Connect): Promise<void> {
  const { context, shared } = connection;
  const { capabilities } = shared.config;
  const { version, cleanStart, properties } = packet;
  connection.packetBytesMax = properties.maximumPacketSize ?? Infinity;
  if (packet.will !== undefined) requireTopics(packet.will.topic, packet.will.properties);
  if (properties.authenticationMethod !== undefined)
    throw new MqttError(
      REASON.badAuthenticationMethod,
      'There is no extended authentication. Send a token as the password',
    );
  if (packet.clientId === '' && version === 3)
    throw new MqttError(REASON.clientIdentifierNotValid, 'MQTT 3.1 needs a client id');
  if (packet.clientId === '' && version === 4 && !cleanStart)
    throw new MqttError(REASON.clientIdentifierNotValid, 'A persistent session needs a client id');
  const replaces = replacedSocket(connection, packet);
  const client = await context.logIn({ ...credentialsOf(shared.users, packet), replaces });
  const clientId = packet.clientId || `auto-${context.ids.uuid()}`;
  const askedExpiry = version === 5 ? (properties.sessionExpiry ?? 0) : cleanStart ? 0 : NEVER;
  const expirySeconds = Math.min(askedExpiry, capabilities.maxSessionExpirySeconds);
  // MQTT 3.1.1 cannot tell a client another keep-alive.
  const keepAliveMax = version === 5 ? capabilities.maxKeepAliveSeconds : 0;
  const keepAlive =
    keepAliveMax > 0 ? Math.min(packet.keepAliveSeconds || Infinity, keepAliveMax) : packet.keepAliveSeconds;
  const isGuarded = context.isLoginRequired || shared.hasRules || !shared.users.isEmpty;
  const wantsResponseTopic = properties.requestResponseInformation === 1;
  const connackOf = (isPresent: boolean): Buffer =>
    encodeConnack(version, REASON.success, isPresent, {
      sessionExpiry: expirySeconds === askedExpiry ? undefined : expirySeconds,
      assignedClientId: packet.clientId === '' ? clientId : undefined,
      serverKeepAlive: keepAlive === packet.keepAliveSeconds ? undefined : keepAlive,
      responseInformation: wantsResponseTopic ? shared.mapping?.replyPrefixOf(clientId) : undefined,
      topicAliasMaximum: capabilities.topicAliasMaximum,
      maximumPacketSize: capabilities.maxPacketSizeBytes,
      receiveMaximum: capabilities.receiveMaximum,
    });
  // No packet may exceed the client's limit [MQTT-3.1.2-24], and a client cannot do without these properties.
  if (properties.maximumPacketSize !== undefined && connackOf(false).length > properties.maximumPacketSize)
    throw new MqttError(REASON.packetTooLarge, 'The Maximum Packet Size leaves no room for the CONNACK');
  if (connection.isClosed) return;
  const sessionId = sessionIdOf(shared.sessions, client, clientId);
  await shared.sessions.open({
    clientId: sessionId,
    cleanStart,
    expirySeconds,
    user: isGuarded ? client.principal : undefined,
    userGeneration: client.generation(),
    hasRights: client.reaches(shared.mapping === undefined ? PREFIX : ''),
    audit: client,
    will: willOf(connection, packet, client, sessionId),
    accept: (session, isPresent) => {
      if (connection.isClosed) return undefined;
      const peer = new Peer(connection, session, client, packet);
      connection.begin(peer, keepAlive);
      connection.output.write(connackOf(isPresent));
      shared.counters.connects_total++;
      for (const packetId of session.released ?? []) peer.acknowledge('pubrel', packetId);
      return peer;
    },
  });
  const { peer } = connection;
  if (peer === undefined || peer.session.link !== peer) return;
  const resumed = peer.session.listSubscriptions();
  await Promise.all([
    shared.subscriptions.deliver(peer.session, resumed),
    shared.subscriptions.resumeClaims(peer.session),
    shared.systemTopics.sendTo(peer, resumed),
  ]);
}

/** The connection that this one is about to take over, which then does not count against the user's quota. */
function replacedSocket(
  { shared: { sessions } }: Connection,
  { clientId, userName = '' }: Connect,
): Credentials['replaces'] {
  const { link } = sessions.get(qualifiedName(clientId, userName)) ?? sessions.get(clientId) ?? {};
  return link instanceof Peer ? link.connection.context.socket : undefined;
}

/** Without a password, a client certificate may identify the client. */
function credentialsOf(users: Logins, { userName = '', password, clientId }: Connect): Credentials {
  const shown = password === undefined || password.length === 0 ? {} : users.withPassword(userName, password);
  return { ...shown, claimedId: userName || clientId, needsProof: !users.isEmpty };
}

function willOf(
  { shared }: Connection,
  { will }: Connect,
  client: ProtocolClient,
  clientId: string,
): Will | undefined {
  if (will === undefined) return undefined;
  const { topic, payload, qos, retain, properties } = will;
  shared.wills.requireAllowed(client, topic);
  return shared.wills.create(
    { topic, payload, qos, retain, forwarded: properties.forwarded, expiresAt: 0 },
    {
      clientId,
      user: shared.hasRules ? client.principal : undefined,
      delaySeconds: properties.willDelay ?? 0,
      expirySeconds: properties.messageExpiry,
    },
  );
}
