import type { ConnectorDescriptor } from '../../../src/connectors/kit/descriptor.js';
import { settings } from './config.js';

/** A protocol that exists only in tests, and the smallest example of a connector. Clients put words into boxes and take them out. */
export const linesDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'lines',
  settings,
  switches: ['connectors.lines.enable'],
  listeners: ({ connectors }) => [
    {
      name: 'lines',
      port: connectors.lines.port,
      variable: 'CONNECTORS_LINES_PORT',
      alpn: [],
      tryAgain: 'close',
    },
  ],
  channels: [{ prefix: 'lines.', kind: 'lines-box', type: 'Lines box' }],
  runsOn: 'controller',
  async load({ connectors }) {
    const { createLinesConnector } = await import('./connector.js');
    return (context) => createLinesConnector(context, connectors.lines);
  },
  loadStored: async () => (await import('./stored.js')).stored,
};
