import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { operation, retriedOperation, type Call, type Operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onAccount } from '../access.ts';
import { capture, recipientProblem, requireCapturing } from '../capture/capture.ts';
import { registryPage } from '../paging.ts';
import { checkEntryCount } from '../topics/topic-limits.ts';
import { phoneKey, phoneNumberOf } from './phone-numbers.ts';
import type { PublishContext } from '../publishing/context.ts';

const SANDBOX_KIND = 'aws.sms-sandbox-number';
const PASSWORD_DIGITS = 6;

interface SandboxRecord {
  /** Absent once the number is verified. */
  readonly password?: string;
}

/** The sandbox number that a request names. Throws InvalidParameter and ResourceNotFound. */
function sandboxNumberOf({ input, services }: Call) {
  const key = phoneKey(services, phoneNumberOf(input, 'PhoneNumber'));
  const entry = services.broker.registry.get<SandboxRecord>(SANDBOX_KIND, key);
  if (entry === undefined)
    throw new AwsError(SNS_ERRORS.resourceNotFound, 'The phone number is not in the sandbox of this account');
  return entry;
}

/** The SMS sandbox's operations. Unlike on AWS, unverified numbers get messages too. */
export const SANDBOX_OPERATIONS: readonly Operation<PublishContext>[] = [
  operation<PublishContext>({
    name: 'CreateSMSSandboxPhoneNumber',
    access: onAccount('manage', 'effects'),
    input: scalars('PhoneNumber', 'LanguageCode'),
    output: structure({}),
    async run({ input, services }) {
      const { broker, ids } = services;
      const recipient = { protocol: 'sms', endpoint: phoneNumberOf(input, 'PhoneNumber') };
      requireCapturing(services, 'PhoneNumber', 'SMS');
      if (recipientProblem(services, recipient) !== undefined)
        throw new AwsError(SNS_ERRORS.optedOut, 'The phone number has opted out of SMS messages');
      checkEntryCount(broker, SANDBOX_KIND, 'sandbox phone numbers');
      const password = [...ids.bytes(PASSWORD_DIGITS)].map((byte) => byte % 10).join('');
      const key = phoneKey(services, recipient.endpoint);
      await broker.change([{ do: 'put', kind: SANDBOX_KIND, key, value: { password } }]);
      const text = `Your verification code is ${password}`;
      const content = { messageId: ids.uuid(), subject: undefined, text, attributes: [] };
      capture(services, { recipient, content, isStructured: false });
      return {};
    },
  }),
  retriedOperation<PublishContext>({
    name: 'VerifySMSSandboxPhoneNumber',
    access: onAccount('manage', 'effects'),
    input: scalars('PhoneNumber', 'OneTimePassword'),
    output: structure({}),
    async run(call) {
      const { key, value, version } = sandboxNumberOf(call);
      if (value.password === undefined) return {};
      if (value.password !== optionalText(call.input, 'OneTimePassword'))
        throw new AwsError(SNS_ERRORS.verification, 'The one-time password is not correct');
      await call.services.broker.change([
        { do: 'put', kind: SANDBOX_KIND, key, value: {}, expected: version },
      ]);
      return {};
    },
  }),
  operation<PublishContext>({
    name: 'DeleteSMSSandboxPhoneNumber',
    access: onAccount('manage', 'effects'),
    input: scalars('PhoneNumber'),
    output: structure({}),
    async run(call) {
      await call.services.broker.change([
        { do: 'remove', kind: SANDBOX_KIND, key: sandboxNumberOf(call).key },
      ]);
      return {};
    },
  }),
  operation<PublishContext>({
    name: 'ListSMSSandboxPhoneNumbers',
    access: onAccount('manage', 'none'),
    input: scalars('NextToken', 'MaxResults'),
    output: structure({ PhoneNumbers: memberList(scalars('PhoneNumber', 'Status')), NextToken: scalar }),
    run({ input, services }) {
      const page = registryPage<SandboxRecord>(services, SANDBOX_KIND, phoneKey(services, ''), input);
      const numbers = page.items.map(({ key, value }) => ({
        PhoneNumber: nameOfKey(key),
        Status: value.password === undefined ? 'Verified' : 'Pending',
      }));
      return { PhoneNumbers: numbers, NextToken: page.nextToken };
    },
  }),
  operation<PublishContext>({
    name: 'GetSMSSandboxAccountStatus',
    access: onAccount('manage', 'none'),
    input: structure({}),
    output: scalars('IsInSandbox'),
    run: () => ({ IsInSandbox: true }),
  }),
];
