import type { Http1Server } from '../../transport/http1/server.ts';
import type { HostedProtocol } from '../kit/hosting/protocol.ts';
import { peerSession } from '../kit/hosting/sessions.ts';
import type { AwsSettings } from './descriptor.ts';
import { withNamespaces } from './shared/namespaces.ts';
import { AwsServer } from './server.ts';

export async function loadProtocol({
  connectors: { aws },
  namespaces,
  functions,
  triggers,
}: AwsSettings): Promise<HostedProtocol<Http1Server>> {
  const loaded = functions.length + triggers.length > 0 ? await import('./triggers/triggers.ts') : undefined;
  return {
    createServer(context) {
      const running = loaded && new loaded.Triggers(context, { functions, triggers }, aws.webhookAllow);
      return new AwsServer(context, namespaces.enable ? withNamespaces(aws) : aws, running);
    },
    sessionsOf: (_listener, http) => (context) => peerSession(context, http.serve(context.socket)),
  };
}
