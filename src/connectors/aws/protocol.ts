import type { Http1Server } from '../../transport/http1/server.js';
import type { HostedProtocol } from '../kit/hosting/protocol.js';
import { peerSession } from '../kit/hosting/sessions.js';
import type { AwsSettings } from './descriptor.js';
import { withNamespaces } from './shared/namespaces.js';
import { AwsServer } from './server.js';

export async function loadProtocol({
  connectors: { aws },
  namespaces,
  functions,
  triggers,
}: AwsSettings): Promise<HostedProtocol<Http1Server>> {
  const loaded = functions.length + triggers.length > 0 ? await import('./triggers/triggers.js') : undefined;
  return {
    createServer(context) {
      const running = loaded && new loaded.Triggers(context, { functions, triggers }, aws.webhookAllow);
      return new AwsServer(context, namespaces.enable ? withNamespaces(aws) : aws, running);
    },
    sessionsOf: (_listener, http) => (context) => peerSession(context, http.serve(context.socket)),
  };
}
