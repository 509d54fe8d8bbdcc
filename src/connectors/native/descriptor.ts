import * as v from 'valibot';
import type { ConnectorDescriptor } from '../kit/descriptor.js';
import { alsoAt } from '../kit/schemas/settings.js';
import { nativeConfigSchema } from './config.js';
import { restConfigSchema } from './rest/config.js';

// KubeMQ's servers accept these two groups in either place.
const settings = v.object({
  grpc: alsoAt(nativeConfigSchema, 'connectors.grpc'),
  rest: alsoAt(restConfigSchema, 'connectors.rest'),
});

/** The native API, which is KubeMQ's: gRPC, and REST with WebSockets. */
export const nativeDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'native',
  settings,
  switches: ['grpc.enable', 'rest.enable'],
  listeners: ({ grpc, rest }) => [
    {
      name: 'native-grpc',
      port: grpc.port,
      variable: 'GRPC_PORT',
      isEnabled: grpc.enable,
      alpn: ['h2'],
      tryAgain: 'grpc',
    },
    {
      name: 'native-rest',
      port: rest.port,
      variable: 'REST_PORT',
      isEnabled: rest.enable,
      alpn: ['http/1.1'],
      tryAgain: 'http',
    },
  ],
  clientSetup: (_, urlOf) => ({
    endpoints: { 'KubeMQ gRPC': urlOf('native-grpc', ''), 'KubeMQ REST': urlOf('native-rest') },
  }),
  // Its clients name channels directly.
  channels: [],
  runsOn: 'every-node',
  code: {
    loads: 'at-start',
    async load({ grpc, rest }) {
      const { createNativeConnector } = await import('./index.js');
      return (context) => createNativeConnector(context, grpc, rest);
    },
  },
  loadStored: async () => (await import('./stored.js')).stored,
};
