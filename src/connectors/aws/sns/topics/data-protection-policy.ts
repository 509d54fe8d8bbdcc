import type { Log } from '../../../../base/log.js';
import { tryParseBoundedObject } from '../../../../base/json-depth.js';
import { invalidSnsParameter } from '../../shared/errors.js';

const POLICY_BYTES_MAX = 30_720;

/** Validates a data protection policy, which is stored and returned verbatim. Throws InvalidParameter. */
export function readDataProtectionPolicy(text: string, log: Log): string {
  const policy = tryParseBoundedObject(text);
  if (policy === undefined || Buffer.byteLength(text) > POLICY_BYTES_MAX) {
    throw invalidSnsParameter(
      `DataProtectionPolicy Reason: must be a JSON map of at most ${POLICY_BYTES_MAX} bytes`,
    );
  }
  log.warn(
    'An SNS data protection policy is stored but not enforced: subscribers get the messages that it would deny or mask',
  );
  return text;
}
