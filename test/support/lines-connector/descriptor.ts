import * as v from 'valibot';
import type { ConnectorDescriptor } from '../../../src/connectors/kit/descriptor.js';
import {
  declarationsSetting,
  portSetting,
  switchSetting,
} from '../../../src/connectors/kit/shapes/settings.js';
import { filledText, structure } from '../../../src/connectors/kit/shapes/shapes.js';

export const boxDefinition = structure({ name: filledText, note: v.optional(v.string(), '') });

const lines = v.object({
  enable: switchSetting('Serve the Lines protocol.'),
  port: portSetting(0, 'Port of the Lines protocol.'),
  boxes: declarationsSetting(boxDefinition, 'Boxes to create at every start.'),
});
const settings = v.object({ connectors: v.object({ lines }) });

export type LinesConfig = v.InferOutput<typeof lines>;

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
