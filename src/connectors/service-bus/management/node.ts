/** The management node of an entity, which answers requests about messages, locks, sessions and rules. */
import type { Link } from '../../../transport/amqp10/dialect.ts';
import type { NodeReply, NodeRequest, RequestNodes } from '../../../transport/amqp10/request-nodes.ts';
import { as, NO_FIELDS, of, type FieldsInput } from '../../../transport/amqp10/types/value.ts';
import { ServiceBusError, badArgument } from '../errors.ts';
import type { Address } from '../links/address.ts';
import { Endpoint, holdGrant } from '../links/endpoint.ts';
import type { Peer } from '../session/peer.ts';
import { OPERATIONS } from './operations/index.ts';
import { Arguments } from './request.ts';
import { LINK_RIGHTS, NODE_RIGHTS, type EntityRights } from '../access/rights.ts';
import { authorize } from '../../kit/access/declarations.ts';

const VENDOR = 'com.microsoft:';
/** How much larger than its entity's largest message a request may be. */
const REQUEST_OVERHEAD_BYTES = 1024 * 1024;

/** Accepts the link for the requests or the replies, or throws. Rights and the entity are checked again for each request. */
export async function attachManagement(
  peer: Peer,
  link: Link,
  address: Address,
  nodes: RequestNodes,
): Promise<void> {
  const client = holdGrant(peer, link, address, LINK_RIGHTS.management);
  await peer.shared.current();
  const messageBytesMax =
    new Endpoint(client, address, LINK_RIGHTS.management).messageBytesMax(peer.shared) +
    REQUEST_OVERHEAD_BYTES;
  const node = `${address.path.toLowerCase()}/$management`;
  nodes.attach(
    link,
    node,
    (request) => answer(peer, address, request),
    link.direction === 'incoming' ? { messageBytesMax } : {},
  );
}

async function answer(peer: Peer, address: Address, request: NodeRequest): Promise<NodeReply> {
  const reply = (
    status: number,
    description: string,
    body: FieldsInput = {},
    condition?: string,
  ): NodeReply => ({
    applicationProperties: {
      statusCode: of.int(status),
      statusDescription: of.string(description),
      errorCondition: condition === undefined ? undefined : of.symbol(condition),
      'com.microsoft:tracking-id': request.applicationProperties.get('com.microsoft:tracking-id'),
    },
    body: { kind: 'value', value: of.stringMap(body) },
  });
  try {
    const body = await run(peer, address, request);
    return body === undefined ? reply(204, 'No Content') : reply(200, 'OK', body);
  } catch (caught) {
    if (request.transactionId !== undefined) peer.transactions.fail(request.transactionId, caught);
    const { status, description = '', condition } = peer.refusalOf(caught, address.path);
    return reply(status, description, {}, condition);
  }
}

async function run(peer: Peer, address: Address, request: NodeRequest): Promise<FieldsInput | undefined> {
  const { applicationProperties, body, transactionId, canReply } = request;
  const name = as.text(applicationProperties.get('operation')) ?? '';
  const operation = name.startsWith(VENDOR) ? OPERATIONS.get(name.slice(VENDOR.length)) : undefined;
  if (operation === undefined)
    throw new ServiceBusError(
      'amqp:not-implemented',
      `The operation '${name.slice(0, 100)}' is not supported.`,
    );
  const fields = body === undefined ? NO_FIELDS : body.kind === 'value' ? as.fields(body.value) : undefined;
  if (fields === undefined)
    throw badArgument('The body of a management request must be a map with string keys.');
  const rights: EntityRights = NODE_RIGHTS[name.slice(VENDOR.length) as keyof typeof NODE_RIGHTS];
  const client = peer.grants.require(address.path, rights.claim);
  const transaction =
    transactionId !== undefined && operation.transactional === true
      ? peer.transactions.get(transactionId)
      : undefined;
  await peer.shared.current();
  const audit = authorize(client, name, rights, address.path);
  const endpoint = new Endpoint(client, address, rights);
  peer.shared.usage.touch(endpoint.entity);
  await endpoint.ensureQueue(peer.shared);
  const linkName = as.text(applicationProperties.get('associated-link-name'));
  const result = await operation.run(
    { peer, endpoint, transaction, linkName, canReply },
    new Arguments(fields),
  );
  audit?.();
  return result;
}
