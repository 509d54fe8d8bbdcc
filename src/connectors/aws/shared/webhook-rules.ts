import { isIdentified } from '../../../core/access/authority.ts';
import { addressRefusal, callRules, type CallRules } from '../../../transport/outgoing/call-rules.ts';
import type { OwnPorts } from '../../../transport/outgoing/own-ports.ts';
import type { Call } from './calls/operation.ts';

/** `list` is the value of `CONNECTORS_AWS_WEBHOOK_ALLOW`. */
export function webhookRules(list: string, ownPorts: OwnPorts): CallRules {
  return callRules('CONNECTORS_AWS_WEBHOOK_ALLOW', list, ownPorts);
}

/** Why a client may not store this endpoint. One that the configuration declares is stored, and waits until its host is allowed. */
export function endpointRefusal({ services, client, isInProcess }: Call, url: URL): string | undefined {
  const refusal = addressRefusal(url, services.callRules);
  if (refusal === undefined || isInProcess !== true || isIdentified(client)) return refusal;
  if (services.config.webhookWarning)
    services.log.warn(`The requests to a declared endpoint will wait, because ${refusal}`, {
      endpoint: url.origin,
    });
  return undefined;
}
