import { portOrDefault, type ConnectorDescriptor } from '../../../src/connectors/kit/descriptor.ts';
import { DELAY } from '../../../src/connectors/kit/presentation.ts';
import { DEFAULT_PORT, settings } from './config.ts';

/**
 * A protocol that exists only in tests, and the example for a new connector. Clients put words into boxes, which are queues, and write
 * them on scrolls, which are logs.
 */
export const linesDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'lines',
  protocols: [
    {
      name: 'lines',
      title: 'Lines',
      color: '#c8372d',
      kinds: [
        {
          kind: 'lines-box',
          list: 'queues',
          sendOptions: [DELAY],
          sendProperties: [{ name: 'metadata', label: 'Remark' }],
          attributesLabel: 'Labels',
        },
        { kind: 'lines-scroll', list: 'topics', sendOptions: [], attributesLabel: 'Labels', subscribe: null },
      ],
    },
  ],
  settings,
  switches: ['connectors.lines.enable'],
  listeners: ({ connectors }) => [
    {
      name: 'lines',
      title: 'Lines',
      scheme: '',
      ...portOrDefault(connectors.lines.port, DEFAULT_PORT),
      variable: 'CONNECTORS_LINES_PORT',
      alpn: [],
      tryAgain: 'close',
    },
  ],
  clientSetup: (_, urlOf) => ({
    endpoints: { Lines: urlOf('lines', '') },
    variables: { LINES_ADDRESS: urlOf('lines', '') },
  }),
  clientExample: {
    tool: 'netcat',
    listener: 'lines',
    commands: [String.raw`printf 'MAKE orders\nPUT orders Hello\n' | nc {host} {port}`],
  },
  channels: [
    {
      prefix: 'lines.',
      kind: 'lines-box',
      type: 'Lines box',
      ownedWith: { registryKind: 'lines.box', keyOf: (name) => name },
    },
    {
      prefix: 'scroll.',
      kind: 'lines-scroll',
      type: 'Lines scroll',
      ownedWith: { registryKind: 'lines.scroll', keyOf: (name) => name },
    },
  ],
  declared: { keys: ['connectors.lines.boxes', 'connectors.lines.scrolls'] },
  runsOn: 'controller',
  code: {
    hasDeclarations: ({ connectors }) => connectors.lines.boxes.length + connectors.lines.scrolls.length > 0,
    connections: ({ connectors }) => ({
      max: connectors.lines.connectionsMax,
      variable: 'CONNECTORS_LINES_CONNECTIONS_MAX',
    }),
    load: async () => (await import('./protocol.ts')).linesProtocol(),
  },
  loadStored: async () => (await import('./stored.ts')).stored,
};
