import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, textMapOf, type Input } from '../../shared/calls/input.ts';
import { operation, retriedOperation, type Operation } from '../../shared/calls/operation.ts';
import { entryMap, memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onAccount, onPlatformEndpoint } from '../access.ts';
import { registryPage } from '../paging.ts';
import { checkEntryCount } from '../topics/topic-limits.ts';
import {
  applicationAt,
  BY_TOKEN,
  ENDPOINT_KIND,
  endpointAt,
  endpointPrefix,
  keyIn,
  platformArn,
  requiredAttributes,
  type Attributes,
  type PlatformEntry,
} from './platform-registry.ts';

const VALUE_BYTES_MAX = 2_048;
const ATTRIBUTES: ReadonlySet<string> = new Set([
  'ChannelId',
  'CustomUserData',
  'Enabled',
  'Token',
  'UserId',
]);

/** Validates and normalizes an endpoint's attributes. Throws InvalidParameter. */
function readAttributes(given: Iterable<readonly [string, string]>): Attributes {
  const attributes: Record<string, string> = {};
  for (const [name, value] of given) {
    if (!ATTRIBUTES.has(name))
      throw invalidSnsParameter(`Attributes Reason: Invalid attribute name: ${name.slice(0, 100)}`);
    const refuse = (reason: string): Error =>
      invalidSnsParameter(`Attributes Reason: Invalid value for attribute: ${name}: ${reason}`);
    if (Buffer.byteLength(value) > VALUE_BYTES_MAX)
      throw refuse(`must be at most ${VALUE_BYTES_MAX} bytes long in UTF-8 encoding`);
    if (name === 'Token' && value === '') throw refuse('cannot be empty');
    if (name === 'Enabled' && !/^(true|false)$/i.test(value)) throw refuse('must be true or false');
    attributes[name] = name === 'Enabled' ? value.toLowerCase() : value;
  }
  return attributes;
}

/** The attributes of a new endpoint. Those in `Attributes` take precedence over the parameters of the same name. */
function initialAttributes(input: Input): Attributes {
  const data = optionalText(input, 'CustomUserData');
  return readAttributes([
    ['Enabled', 'true'],
    ['Token', optionalText(input, 'Token') ?? ''],
    ...(data === undefined ? [] : [['CustomUserData', data] as const]),
    ...textMapOf(input, 'Attributes'),
  ]);
}

/** The operations on platform endpoints. As on AWS, an endpoint's subscriptions outlive it. */
export const ENDPOINT_OPERATIONS: readonly Operation[] = [
  retriedOperation({
    name: 'CreatePlatformEndpoint',
    access: onAccount('write', 'effects'),
    input: structure({
      PlatformApplicationArn: scalar,
      Token: scalar,
      CustomUserData: scalar,
      Attributes: entryMap(),
    }),
    output: scalars('EndpointArn'),
    async run(call) {
      const { broker, config, ids } = call.services;
      const application = applicationAt(call.services, keyIn(call, 'PlatformApplicationArn'));
      const attributes = initialAttributes(call.input);
      const prefix = endpointPrefix(application.key);
      const [known] = broker.registry.scanGroup<PlatformEntry['value']>(
        BY_TOKEN,
        prefix + (attributes['Token'] ?? ''),
      );
      if (known !== undefined) {
        const arn = platformArn(config, known.key);
        if (Object.entries(attributes).every(([name, value]) => known.value.attributes[name] === value))
          return { EndpointArn: arn };
        throw invalidSnsParameter(
          `Token Reason: Endpoint ${arn} already exists with the same Token, but different attributes.`,
        );
      }
      checkEntryCount(broker, ENDPOINT_KIND, 'platform endpoints');
      const key = prefix + ids.uuid();
      const { kind, value, version } = application;
      await broker.change([
        // Rewriting the application makes its deletion, and another endpoint for the same token, conflict with this one.
        { do: 'put', kind, key: application.key, value, expected: version },
        {
          do: 'put',
          kind: ENDPOINT_KIND,
          key,
          value: { attributes, owner: ownerFor(call.client) },
          expected: 0,
        },
      ]);
      return { EndpointArn: platformArn(config, key) };
    },
  }),
  operation({
    name: 'DeleteEndpoint',
    access: onPlatformEndpoint('effects'),
    input: scalars('EndpointArn'),
    output: undefined,
    async run(call) {
      const { broker } = call.services;
      const key = keyIn(call, 'EndpointArn');
      if (broker.registry.get(ENDPOINT_KIND, key) !== undefined)
        await broker.change([{ do: 'remove', kind: ENDPOINT_KIND, key }]);
    },
  }),
  operation({
    name: 'GetEndpointAttributes',
    access: onPlatformEndpoint('none'),
    input: scalars('EndpointArn'),
    output: structure({ Attributes: entryMap() }),
    run: (call) => ({ Attributes: endpointAt(call.services, keyIn(call, 'EndpointArn')).value.attributes }),
  }),
  retriedOperation({
    name: 'SetEndpointAttributes',
    access: onPlatformEndpoint('effects'),
    input: structure({ EndpointArn: scalar, Attributes: entryMap() }),
    output: undefined,
    async run(call) {
      const { key, value: current, version } = endpointAt(call.services, keyIn(call, 'EndpointArn'));
      const value = {
        ...current,
        attributes: { ...current.attributes, ...readAttributes(requiredAttributes(call.input)) },
      };
      await call.services.broker.change([{ do: 'put', kind: ENDPOINT_KIND, key, value, expected: version }]);
    },
  }),
  operation({
    name: 'ListEndpointsByPlatformApplication',
    access: onAccount('manage', 'none'),
    input: scalars('PlatformApplicationArn', 'NextToken'),
    output: structure({
      Endpoints: memberList(structure({ EndpointArn: scalar, Attributes: entryMap() })),
      NextToken: scalar,
    }),
    run(call) {
      const { services, input } = call;
      const prefix = endpointPrefix(applicationAt(services, keyIn(call, 'PlatformApplicationArn')).key);
      const page = registryPage<PlatformEntry['value']>(services, ENDPOINT_KIND, prefix, input);
      const endpoints = page.items.map(({ key, value }) => ({
        EndpointArn: platformArn(services.config, key),
        Attributes: value.attributes,
      }));
      return { Endpoints: endpoints, NextToken: page.nextToken };
    },
  }),
];
