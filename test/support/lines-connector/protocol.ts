import type { CoreHooks } from '../../../src/connectors/kit/core-hooks.js';
import { declarationsIn } from '../../../src/connectors/kit/resources/declarations.js';
import type { HostedProtocol } from '../../../src/connectors/kit/hosting/protocol.js';
import {
  publishEach,
  rejectGroups,
  withOperations,
  type Actor,
  type ResourceCollection,
  type ResourceOperations,
} from '../../../src/connectors/kit/resources/resources.js';
import type { Broker } from '../../../src/core/broker-api.js';
import { FIRST_IN_FIRST_OUT } from '../../../src/core/ports/faults.js';
import { PLAIN_VIEW } from '../../../src/core/ports/observer.js';
import { boxDefinition, type LinesConfig } from './config.js';
import { openSession, type Counters } from './session.js';
import { BOX_KIND, boxChannel, boxResources, createBox, deleteBox, PREFIX, stored } from './stored.js';

type Box = LinesConfig['boxes'][number];

const HOOKS: CoreHooks = {
  channels: {
    [PREFIX]: { view: { ...PLAIN_VIEW, leaseTerm: 'loan' }, guaranteesOf: () => FIRST_IN_FIRST_OUT },
  },
  registryRules: { [BOX_KIND]: (name) => [{ kind: 'queue', access: 'write', channel: boxChannel(name) }] },
  translators: stored.translators,
  routers: {},
};

export function linesProtocol(config: LinesConfig): HostedProtocol<Counters> {
  return {
    createServer({ ownBroker }) {
      const counters = { requests_total: 0 };
      return {
        hooks: HOOKS,
        resources: withOperations(boxResources(ownBroker.registry), undefined, {
          'lines-box': { operations: boxOperations(ownBroker), publish, takesDelay: true },
        }),
        declarations: declarationsIn('connectors.lines.boxes', 'lines-box', config.boxes),
        shared: counters,
        counters,
        clear: () => undefined,
        stop: () => Promise.resolve(),
      };
    },
    openSession,
  };
}

/** For the console's send form and `polymq send`. */
const publish: ResourceCollection['publish'] = ({ client, senderId, resource, messages }) =>
  publishEach(messages, async (message) => {
    rejectGroups('Lines boxes', message);
    const { body, tags, delayMs = 0 } = message;
    const [outcome] = await client.broker.send([
      { channel: resource.channel, clientId: senderId, body, tags, policy: { delayMs } },
    ]);
    if (outcome?.ok !== true) throw outcome?.error ?? new Error('The send had no outcome');
    return outcome.id;
  });

/** The configuration acts without a client, and may do everything. */
function boxOperations(own: Broker): ResourceOperations<Box> {
  const brokerOf = ({ client }: Actor): Broker => client?.broker ?? own;
  return {
    schema: boxDefinition,
    idOf: ({ name }) => name,
    create: (actor, { name, note }) => createBox(brokerOf(actor), name, note),
    update: (actor, key, { note }) =>
      brokerOf(actor).change([{ do: 'put', kind: BOX_KIND, key, value: { note } }]),
    delete: (actor, { id }) => deleteBox(brokerOf(actor), id),
  };
}
