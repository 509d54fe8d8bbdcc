import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { NodeReply, NodeRequest } from '../../../transport/amqp10/request-nodes.ts';
import { as, NULL, of } from '../../../transport/amqp10/types/value.ts';
import { findEntity } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import { parseAddress } from '../links/address.ts';
import { Endpoint } from '../links/endpoint.ts';
import { reportRefused } from '../links/sender.ts';
import type { Peer } from './peer.ts';
import { isKind } from './refusals.ts';
import { LINK_RIGHTS } from '../access/rights.ts';

/**
 * As in Azure, a missing entity is reported here already, which is the only place where the Go SDK recognizes it. A client that may not
 * see the entity learns nothing.
 */
async function requireEntity({ shared }: Peer, client: ProtocolClient, audience: string): Promise<void> {
  const [uri = ''] = audience.split('?', 1);
  const address = parseAddress(uri.includes('://') ? uri : `sb://${uri}`);
  if (address.path === '' || findEntity(client.broker.registry, address.entityPath) !== undefined) return;
  await shared.current();
  try {
    new Endpoint(client, address, LINK_RIGHTS['put-token']);
  } catch (caught) {
    if (!isKind(caught, 'not-found')) return;
    reportRefused(client, address, caught);
    throw caught;
  }
}

async function putToken(peer: Peer, { applicationProperties, body }: NodeRequest): Promise<void> {
  if (as.text(applicationProperties.get('operation')) !== 'put-token')
    throw new ServiceBusError('amqp:not-implemented', "The only operation of '$cbs' is 'put-token'.");
  const audience = as.text(applicationProperties.get('name'));
  const value = body?.kind === 'value' ? body.value : undefined;
  const token = as.text(value) ?? as.binary(value)?.toString();
  if (audience === undefined || token === undefined)
    throw new ServiceBusError(
      'com.microsoft:argument-error',
      "A 'put-token' request needs the entity's URI in the property 'name', and the token as a string value in its body.",
    );
  await requireEntity(peer, await peer.grants.put(audience, token), audience);
}

/** Answers a request to the node `$cbs`, which takes the client's tokens. Its replies are spelled differently from management replies. */
export async function answerCbs(peer: Peer, request: NodeRequest): Promise<NodeReply> {
  const refusal = await putToken(peer, request).then(
    () => undefined,
    (caught: unknown) => peer.refusalOf(caught),
  );
  return {
    applicationProperties: {
      'status-code': of.int(refusal?.status ?? 202),
      'status-description': of.string(refusal?.description ?? 'Accepted'),
      'error-condition': refusal && of.symbol(refusal.condition),
    },
    body: { kind: 'value', value: NULL },
  };
}
