import type { Change } from '../../../../core/registry/types.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { keyOf } from '../../shared/namespaces.ts';
import { operation, retriedOperation, type Operation } from '../../shared/calls/operation.ts';
import { entryMap, memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onAccount } from '../access.ts';
import { requireCapturing } from '../capture/capture.ts';
import { registryPage } from '../paging.ts';
import { checkEntryCount } from '../topics/topic-limits.ts';
import {
  APPLICATION_KIND,
  applicationAt,
  ENDPOINT_KIND,
  endpointPrefix,
  keyIn,
  platformArn,
  requiredAttributes,
  type Attributes,
  type PlatformEntry,
} from './platform-registry.ts';

const NAME_CHARS_MAX = 256;
const VALUE_CHARS_MAX = 2_048;
const PLATFORMS: ReadonlySet<string> = new Set(
  'ADM APNS APNS_SANDBOX APNS_VOIP APNS_VOIP_SANDBOX BAIDU GCM MACOS MACOS_SANDBOX MPNS WNS'.split(' '),
);
/** Accepted, but never stored: nothing is sent with them. */
const SECRETS: ReadonlySet<string> = new Set(['PlatformCredential', 'PlatformPrincipal']);
const ATTRIBUTES: ReadonlySet<string> = new Set([
  'ApplePlatformBundleID',
  'ApplePlatformTeamID',
  'AuthenticationMethod',
  'Enabled',
  'EventDeliveryAttemptFailure',
  'EventDeliveryFailure',
  'EventEndpointCreated',
  'EventEndpointDeleted',
  'EventEndpointUpdated',
  'FailureFeedbackRoleArn',
  'SuccessFeedbackRoleArn',
  'SuccessFeedbackSampleRate',
]);

function readName(input: Input): string {
  const name = optionalText(input, 'Name') ?? '';
  const refuse = (reason: string): Error => invalidSnsParameter(`${name.slice(0, 500)} Reason: ${reason}`);
  if (name === '') throw refuse('cannot be empty');
  if (name.length > NAME_CHARS_MAX) throw refuse(`must be at most ${NAME_CHARS_MAX} characters long`);
  if (!/^[\w.-]+$/.test(name))
    throw refuse("must contain only characters 'a'-'z', 'A'-'Z', '0'-'9', '_', '-', and '.'");
  return name;
}

/** Every platform but GCM needs both a principal and a credential. */
function checkSecrets(platform: string, given: ReadonlyMap<string, string>): void {
  const [hasPrincipal, hasCredential] = [given.has('PlatformPrincipal'), given.has('PlatformCredential')];
  if (hasPrincipal && !hasCredential)
    throw invalidSnsParameter(
      'Attributes Reason: PlatformPrincipal attribute provided without PlatformCredential',
    );
  if (hasCredential && !hasPrincipal && platform !== 'GCM')
    throw invalidSnsParameter(
      'Attributes Reason: PlatformCredential attribute provided without PlatformPrincipal',
    );
}

/** Applies the given attributes. An empty value removes one. Throws InvalidParameter. */
function withAttributes(current: Attributes, given: ReadonlyMap<string, string>): Attributes {
  const attributes = new Map(Object.entries(current));
  for (const [name, value] of given) {
    if (SECRETS.has(name)) continue;
    if (!ATTRIBUTES.has(name))
      throw invalidSnsParameter(`Attributes Reason: Invalid attribute name: ${name.slice(0, 100)}`);
    if (value.length > VALUE_CHARS_MAX) {
      throw invalidSnsParameter(
        `Attributes Reason: Invalid value for attribute: ${name}: must be at most ${VALUE_CHARS_MAX} characters long`,
      );
    }
    if (value === '') attributes.delete(name);
    else attributes.set(name, value);
  }
  return { Enabled: 'true', ...Object.fromEntries(attributes) };
}

/** The operations on platform applications. */
export const APPLICATION_OPERATIONS: readonly Operation[] = [
  retriedOperation({
    name: 'CreatePlatformApplication',
    access: onAccount('manage', 'effects'),
    input: structure({ Name: scalar, Platform: scalar, Attributes: entryMap() }),
    output: scalars('PlatformApplicationArn'),
    async run({ input, services }) {
      const { broker, config } = services;
      requireCapturing(services, 'Platform', 'mobile push');
      const name = readName(input);
      const platform = optionalText(input, 'Platform') ?? '';
      if (!PLATFORMS.has(platform))
        throw invalidSnsParameter(`Platform Reason: ${platform.slice(0, 100)} is not supported`);
      const given = requiredAttributes(input);
      checkSecrets(platform, given);
      const key = keyOf(config, `app|${platform}|${name}`);
      const known = broker.registry.get<PlatformEntry['value']>(APPLICATION_KIND, key);
      if (known === undefined) checkEntryCount(broker, APPLICATION_KIND, 'platform applications');
      const value = { attributes: withAttributes(known?.value.attributes ?? {}, given) };
      await broker.change([{ do: 'put', kind: APPLICATION_KIND, key, value, expected: known?.version ?? 0 }]);
      return { PlatformApplicationArn: platformArn(config, key) };
    },
  }),
  retriedOperation({
    name: 'DeletePlatformApplication',
    access: onAccount('manage', 'effects'),
    input: scalars('PlatformApplicationArn'),
    output: undefined,
    async run(call) {
      const { broker } = call.services;
      const key = keyIn(call, 'PlatformApplicationArn');
      const known = broker.registry.get(APPLICATION_KIND, key);
      if (known === undefined) return;
      const changes: Change[] = [{ do: 'remove', kind: APPLICATION_KIND, key, expected: known.version }];
      for (const endpoint of broker.registry.scan(ENDPOINT_KIND, '', endpointPrefix(key)))
        changes.push({ do: 'remove', kind: ENDPOINT_KIND, key: endpoint.key });
      await broker.change(changes);
    },
  }),
  operation({
    name: 'GetPlatformApplicationAttributes',
    access: onAccount('manage', 'none'),
    input: scalars('PlatformApplicationArn'),
    output: structure({ Attributes: entryMap() }),
    run: (call) => ({
      Attributes: applicationAt(call.services, keyIn(call, 'PlatformApplicationArn')).value.attributes,
    }),
  }),
  retriedOperation({
    name: 'SetPlatformApplicationAttributes',
    access: onAccount('manage', 'effects'),
    input: structure({ PlatformApplicationArn: scalar, Attributes: entryMap() }),
    output: undefined,
    async run(call) {
      const key = keyIn(call, 'PlatformApplicationArn');
      const given = requiredAttributes(call.input);
      const known = applicationAt(call.services, key);
      const value = { attributes: withAttributes(known.value.attributes, given) };
      await call.services.broker.change([
        { do: 'put', kind: APPLICATION_KIND, key, value, expected: known.version },
      ]);
    },
  }),
  operation({
    name: 'ListPlatformApplications',
    access: onAccount('manage', 'none'),
    input: scalars('NextToken'),
    output: structure({
      PlatformApplications: memberList(structure({ PlatformApplicationArn: scalar, Attributes: entryMap() })),
      NextToken: scalar,
    }),
    run({ input, services }) {
      const { config } = services;
      const page = registryPage<PlatformEntry['value']>(
        services,
        APPLICATION_KIND,
        keyOf(config, 'app|'),
        input,
      );
      const applications = page.items.map(({ key, value }) => ({
        PlatformApplicationArn: platformArn(config, key),
        Attributes: value.attributes,
      }));
      return { PlatformApplications: applications, NextToken: page.nextToken };
    },
  }),
];
