import { keepingNumbers, stringifyExactJson } from '../../base/exact-json.ts';
import { json, TEXT, type Codec } from '../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../core/ports/services.ts';
import type { PublishCall } from '../messages/publish.ts';
import type { Caller, ResourceRequest } from './types.ts';

/** A step of `polymq migrate`. The route has checked that the caller is an administrator. */
interface MigrationCall {
  readonly do: 'migrate';
  readonly product: string;
  readonly step: string;
  readonly body: unknown;
}

export type AdminRequest = ResourceRequest | PublishCall | MigrationCall;

type CallerRequest = readonly [Caller, AdminRequest];

/** The numbers in a definition keep every digit. */
const EXACT_JSON: Codec<CallerRequest> = {
  encode: (call) => TEXT.encode(stringifyExactJson(call)),
  decode(bytes) {
    const text = TEXT.decode(bytes);
    const call = JSON.parse(text) as CallerRequest;
    return call[1].do === 'publish' || call[1].do === 'migrate' ? call : keepingNumbers(call, text);
  },
};

/** Runs an admin request about resources on the controller's leader. */
export const RESOURCES = declareService<Call<CallerRequest>>({
  name: 'admin.resources',
  since: '0.8.0',
  target: 'leader',
  request: EXACT_JSON,
  answer: json(),
});
