import { invalidSnsParameter, SNS_ERRORS } from '../../errors.js';
import type { AwsServices } from '../../operation.js';
import { AwsError } from '../../wire/error.js';
import { findEndpoint } from '../mobile-push/platform-registry.js';
import { isPhoneNumber, withoutSeparators } from '../sms/phone-numbers.js';
import type { Recipient } from './capture.js';

const EMAIL_ADDRESS = /^[^\s@]{1,64}@[^\s@]{1,255}$/;

/** Checks the endpoint of an SMS, e-mail or mobile push subscription. Throws InvalidParameter. */
export function checkRecipient(services: AwsServices, { protocol, endpoint }: Recipient): void {
  const shown = endpoint.slice(0, 500);
  if (protocol === 'sms') {
    if (!isPhoneNumber(withoutSeparators(endpoint)))
      throw new AwsError(SNS_ERRORS.invalidParameter, `Invalid SMS endpoint: ${shown}`);
  } else if (protocol === 'application') {
    if (findEndpoint(services, endpoint) === undefined)
      throw invalidSnsParameter(`Endpoint Reason: Endpoint does not exist for endpoint ${shown}`);
  } else if (!EMAIL_ADDRESS.test(endpoint)) throw invalidSnsParameter('Email address');
}
