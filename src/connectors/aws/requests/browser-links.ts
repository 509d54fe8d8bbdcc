import type { GetKind } from '../../../transport/browser-guard/guard.js';

/** The links that SNS sends to subscribers. Their token or subscription id cannot be guessed. */
const SNS_LINK =
  /^\/\?Action=(ConfirmSubscription|Unsubscribe)(&(TopicArn|Token|SubscriptionArn|Version)=[^&]*)+$/;

/** What a GET on the AWS port does. The Query protocol can run any operation with a GET. */
export function kindOfAwsGet(url: string): GetKind {
  if (SNS_LINK.test(url)) return 'link';
  return url.includes('?') ? 'action' : 'page';
}
