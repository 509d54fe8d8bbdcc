import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { SNS_ERRORS } from '../../shared/errors.ts';
import { textMapOf, textsOf } from '../../shared/calls/input.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { operation, retriedOperation, type Operation } from '../../shared/calls/operation.ts';
import { AwsError } from '../../wire/error.ts';
import { entryMap, memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onAccount } from '../access.ts';
import { requireCapturing } from '../capture/capture.ts';
import { registryPage } from '../paging.ts';
import { isOptedOut, OPT_OUT_KIND, phoneKey, phoneNumberOf } from './phone-numbers.ts';
import { SANDBOX_OPERATIONS } from './sandbox.ts';
import type { AwsContext } from '../../shared/context.ts';
import type { PublishContext } from '../publishing/context.ts';

/** Keyed by the region, because each has its own SMS attributes. */
const ATTRIBUTES_KIND = 'aws.sms-attributes';
const DEFAULTS: Readonly<Record<string, string>> = { MonthlySpendLimit: '1' };

/** The values that each SMS attribute accepts. An empty value removes the attribute. */
const ATTRIBUTE_VALUES: ReadonlyMap<string, RegExp> = new Map([
  ['MonthlySpendLimit', /^\d{1,10}(\.\d{1,10})?$/],
  ['DeliveryStatusIAMRole', /^.{1,2048}$/],
  ['DeliveryStatusSuccessSamplingRate', /^(100|\d{1,2})$/],
  ['DefaultSenderID', /^(?=.*[A-Za-z])[A-Za-z0-9-]{1,11}$/],
  ['DefaultSMSType', /^(Promotional|Transactional)$/],
  ['UsageReportS3Bucket', /^.{1,255}$/],
]);

function storedAttributes({ broker, config }: AwsContext) {
  const key = keyOf(config, config.region);
  const entry = broker.registry.get<Readonly<Record<string, string>>>(ATTRIBUTES_KIND, key);
  return { key, attributes: entry?.value ?? {}, version: entry?.version ?? 0 };
}

/** The operations on an account's SMS attributes, opt-outs and sandbox. */
export const SMS_OPERATIONS: readonly Operation<PublishContext>[] = [
  operation<PublishContext>({
    name: 'CheckIfPhoneNumberIsOptedOut',
    access: onAccount('write', 'none'),
    input: scalars('phoneNumber'),
    output: scalars('isOptedOut'),
    run: ({ input, services }) => ({ isOptedOut: isOptedOut(services, phoneNumberOf(input, 'phoneNumber')) }),
  }),
  operation<PublishContext>({
    name: 'ListPhoneNumbersOptedOut',
    access: onAccount('manage', 'none'),
    input: scalars('nextToken'),
    output: structure({ phoneNumbers: memberList(), nextToken: scalar }),
    run({ input, services }) {
      const paging = { NextToken: input['nextToken'] };
      const { items, nextToken } = registryPage(services, OPT_OUT_KIND, phoneKey(services, ''), paging);
      return { phoneNumbers: items.map(({ key }) => nameOfKey(key)), nextToken };
    },
  }),
  operation<PublishContext>({
    name: 'OptInPhoneNumber',
    access: onAccount('manage', 'effects'),
    input: scalars('phoneNumber'),
    output: structure({}),
    async run({ input, services }) {
      const number = phoneNumberOf(input, 'phoneNumber');
      if (isOptedOut(services, number))
        await services.broker.change([{ do: 'remove', kind: OPT_OUT_KIND, key: phoneKey(services, number) }]);
      return {};
    },
  }),
  operation<PublishContext>({
    name: 'GetSMSAttributes',
    access: onAccount('manage', 'none'),
    input: structure({ attributes: memberList() }),
    output: structure({ attributes: entryMap() }),
    run({ input, services }) {
      const asked = textsOf(input, 'attributes');
      const all = Object.entries({ ...DEFAULTS, ...storedAttributes(services).attributes });
      return {
        attributes: Object.fromEntries(all.filter(([name]) => asked.length === 0 || asked.includes(name))),
      };
    },
  }),
  retriedOperation<PublishContext>({
    name: 'SetSMSAttributes',
    access: onAccount('manage', 'effects'),
    input: structure({ attributes: entryMap() }),
    output: structure({}),
    async run({ input, services }) {
      requireCapturing(services, 'attributes', 'SMS');
      const { key, attributes, version } = storedAttributes(services);
      const changed = new Map(Object.entries(attributes));
      for (const [name, value] of textMapOf(input, 'attributes')) {
        const valid = ATTRIBUTE_VALUES.get(name);
        if (valid === undefined)
          throw new AwsError(SNS_ERRORS.invalidParameter, `${name.slice(0, 100)} is not a valid attribute`);
        if (value === '') changed.delete(name);
        else if (valid.test(value)) changed.set(name, value);
        else throw new AwsError(SNS_ERRORS.invalidParameter, `${name} is invalid`);
      }
      const value = Object.fromEntries(changed);
      await services.broker.change([{ do: 'put', kind: ATTRIBUTES_KIND, key, value, expected: version }]);
      return {};
    },
  }),
  operation<PublishContext>({
    name: 'ListOriginationNumbers',
    access: onAccount('manage', 'none'),
    input: scalars('NextToken', 'MaxResults'),
    output: structure({ PhoneNumbers: memberList(scalars('PhoneNumber')), NextToken: scalar }),
    run: () => ({ PhoneNumbers: [] }),
  }),
  ...SANDBOX_OPERATIONS,
];
