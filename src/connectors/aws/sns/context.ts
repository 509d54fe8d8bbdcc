import type { PublishContext } from './publishing/context.ts';
import type { Authentication } from '../shared/access/authentication.ts';
import type { Webhooks } from './webhooks/webhooks.ts';
import type { Functions } from '../functions/functions.ts';

/** Everything that an SNS operation may use. Most operations ask only for `TopicContext` or `PublishContext`. */
export interface SnsContext extends PublishContext {
  readonly authentication: Authentication;
  readonly webhooks: Webhooks;
  /** Undefined if the configuration has neither functions nor triggers. */
  readonly functions: Functions | undefined;
}
