import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Connector, ConnectorContext } from '../../../src/connectors/kit/connector.js';
import { applyDeclarations, declarationsIn } from '../../../src/connectors/kit/declarations.js';
import {
  withOperations,
  type Actor,
  type ResourceOperations,
} from '../../../src/connectors/kit/resources.js';
import { TcpListener } from '../../../src/connectors/kit/tcp-listener.js';
import type { Broker } from '../../../src/core/broker-api.js';
import { boxDefinition, type LinesConfig } from './config.js';
import { BOX_KIND, boxChannel, boxResources, translate } from './stored.js';

type Box = LinesConfig['boxes'][number];

/** A connection carries one request, `PUT box word colour` or `TAKE box`, and its answer. */
export function createLinesConnector(context: ConnectorContext, config: LinesConfig): Connector {
  const { broker, host, clock, log } = context;
  const resources = withOperations(boxResources(broker.registry), undefined, {
    'lines-box': { operations: boxOperations(broker) },
  });
  const accept = (socket: Socket) => {
    socket.on('error', () => undefined);
    createInterface({ input: socket })
      .on('error', () => undefined)
      .once(
        'line',
        (line) =>
          void answer(broker, line)
            .catch(String)
            .then((text) => socket.end(text)),
      );
    return { drain: () => void socket.end(), destroy: () => void socket.destroy() };
  };
  const listener = new TcpListener({ host, port: config.port, connectionsMax: 10, clock, log, accept });
  return {
    name: 'lines',
    async start() {
      broker.registerTranslator('lines', translate);
      await applyDeclarations(resources, declarationsIn('connectors.lines.boxes', 'lines-box', config.boxes));
      return [{ name: 'lines', host, port: await listener.start() }];
    },
    admit: (_listener, socket) => listener.admit(socket),
    drain: (graceMs) => listener.drain(graceMs),
    stop: () => listener.stop(),
    status: () => ({ connections: listener.connections, counters: {} }),
    loadResources: () => Promise.resolve(resources),
  };
}

async function answer(broker: Broker, line: string): Promise<string> {
  const [verb, box = '', word = '', colour = ''] = line.split(' ');
  const channel = boxChannel(box);
  if (verb === 'PUT') {
    const origin = { protocol: 'lines', bytes: Buffer.from(colour) };
    const [outcome] = await broker.send([{ channel, body: Buffer.from(word), origin }]);
    return outcome?.ok === true ? 'OK' : 'REFUSED';
  }
  const [delivery] = await broker.receive({ channel, max: 1, waitMs: 0, handOut: { kind: 'auto' } });
  return Buffer.from(delivery?.message.body ?? []).toString();
}

function boxOperations(own: Broker): ResourceOperations<Box> {
  const put = ({ client }: Actor, { name, note }: Box) =>
    (client?.broker ?? own).change([
      { do: 'create-queue', channel: boxChannel(name), ifMissing: true },
      { do: 'put', kind: BOX_KIND, key: name, value: { note } },
    ]);
  return {
    schema: boxDefinition,
    idOf: ({ name }) => name,
    create: put,
    update: (actor, _id, box) => put(actor, box),
    delete: ({ client }, { id, channel }) =>
      (client?.broker ?? own).change([
        { do: 'remove', kind: BOX_KIND, key: id },
        { do: 'delete-queue', channel },
      ]),
  };
}
