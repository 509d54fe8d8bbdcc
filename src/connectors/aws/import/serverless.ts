import { asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { lostFilterKey, unfiltered } from './filters.ts';
import { SAM_FUNCTION } from './functions.ts';
import { listOf, tableOf, UNRESOLVED } from './intrinsics.ts';
import { capitalized, deepMerged, samEvent, samRuleEvents } from './serverless-events.ts';
import { hasHashReferences, liftQueue, withHashReferences } from './serverless-plugins.ts';
import { Variables, type ServerlessOptions } from './serverless-variables.ts';
import type { StackSource } from './template-file.ts';

type Skip = (place: string, reason: string) => void;
type Resources = Record<string, unknown>;

/** The timeout of a function for which neither it nor the provider names one. */
const DEFAULT_TIMEOUT_SECONDS = 6;

/** The settings of a function for which the framework creates an alias, with the end of its logical id and its name. */
const GENERATED_ALIASES = [
  ['provisionedConcurrency', 'ProvConcLambdaAlias', 'provisioned'],
  ['snapStart', 'SnapStartLambdaAlias', 'snapstart'],
] as const;

export function isServerless(data: unknown): data is Table {
  const { service, provider, functions, resources } = tableOf(data);
  return service !== undefined && (provider ?? functions ?? resources) !== undefined;
}

/** Turns a serverless.yml into a SAM template. */
export function readServerless(path: string, file: Table, options: ServerlessOptions): StackSource {
  const notes: [string, string][] = [];
  const skip: Skip = (place, reason) => notes.push([place, `skipped: ${reason}`]);
  const variables = new Variables(path, file, options);
  const prefix = `${asText(variables.resolved('${self:service}')) ?? 'service'}-${variables.stage}`;
  const name = asText(variables.resolved('${self:provider.stackName}')) ?? prefix;
  const hasHashes = hasHashReferences(variables.resolved(file['plugins']));
  /** A section may be a list of parts, each from a file. */
  const partsOf = (section: string): readonly Table[] =>
    listOf(variables.resolved(file[section])).map((part) =>
      known(section, hasHashes ? withHashReferences(part) : part, skip),
    );
  const sectionsOf = (part: Table): Table =>
    Object.fromEntries(Object.entries(part).map(([key, one]) => [key, known(`resources.${key}`, one, skip)]));

  const lifted = queueConstructs(name, merged(partsOf('constructs')), skip);
  const generated = lifted.map(({ resources }) => ({ Resources: resources }));
  const { extensions, ...template } = merged([...generated, ...partsOf('resources').map(sectionsOf)]);
  const resources: Resources = { ...tableOf(template['Resources']) };
  for (const [id, extension] of Object.entries(tableOf(extensions)))
    resources[id] = extended(tableOf(resources[id]), known(`resources.extensions.${id}`, extension, skip));
  // The provider's other settings are not resolved, because they may name files that do not matter here.
  const { timeout, reservedConcurrency, stackTags } = tableOf(file['provider']);
  const defaults = isTable(file['provider']) ? { timeout, reservedConcurrency } : file['provider'];
  const provider = known('provider', variables.resolved(defaults), skip);
  const functions = merged([...lifted.map((one) => one.functions), ...partsOf('functions')]);
  for (const [key, written] of Object.entries(functions)) {
    const own = { name: `${prefix}-${key}`, ...known(`functions.${key}`, written, skip) };
    addFunction(key, own, { provider, resources, skip });
  }
  if (stackTags !== undefined) skip('provider.stackTags', "only a resource's own Tags are imported");
  // The framework exports every output that has no export of its own.
  const outputs = Object.entries(tableOf(template['Outputs'])).map(
    ([key, output]) => [key, { Export: { Name: `sls-${prefix}-${key}` }, ...tableOf(output) }] as const,
  );
  return {
    path,
    template: { ...template, Resources: resources, Outputs: Object.fromEntries(outputs) },
    name,
    label: name,
    region: variables.namedRegion,
    invokesByName: true,
    notes,
  };
}

function merged(parts: readonly Table[]): Table {
  return tableOf(parts.reduce<unknown>(deepMerged, {}));
}

/** An extension replaces whole properties, unlike a later part of `resources`. */
function extended(resource: Table, extension: Table): Table {
  const Properties = { ...tableOf(resource['Properties']), ...tableOf(extension['Properties']) };
  return { ...resource, ...extension, Properties };
}

function queueConstructs(stackName: string, constructs: Table, skip: Skip): ReturnType<typeof liftQueue>[] {
  return Object.entries(constructs).flatMap(([key, construct]) => {
    if (asText(tableOf(construct)['type']) === 'queue')
      return [liftQueue(stackName, key, tableOf(construct))];
    skip(`constructs.${key}`, 'of the constructs of the plug-in serverless-lift, only queues are imported');
    return [];
  });
}

function addFunction(
  key: string,
  own: Table,
  { provider, resources, skip }: { provider: Table; resources: Resources; skip: Skip },
): void {
  const place = `functions.${key}.events`;
  const base = capitalized(key.replaceAll('-', 'Dash').replaceAll('_', 'Underscore'));
  const Events = listOf(own['events']).flatMap((written) => {
    const event = withoutStrays(place, known(place, written, skip), skip);
    return samRuleEvents(event, resources) ?? [samEvent(event, base, resources)];
  });
  const id = `${base}LambdaFunction`;
  for (const [setting, suffix, Name] of GENERATED_ALIASES)
    if (own[setting] !== undefined)
      resources[base + suffix] = {
        Type: 'AWS::Lambda::Alias',
        Properties: { FunctionName: { Ref: id }, Name },
      };
  // A resource with the function's logical id overrides what the framework generates.
  const { Properties: overrides, Condition = own['condition'] } = tableOf(resources[id]);
  resources[id] = {
    Type: SAM_FUNCTION,
    Condition,
    Properties: {
      FunctionName: own['name'],
      ...samProperties(own, provider),
      ...tableOf(overrides),
      Events: Object.fromEntries(Events.entries()),
    },
  };
}

/** The settings of a function that affect deliveries, as SAM's properties. */
function samProperties(own: Table, provider: Table): Table {
  const { timeout, reservedConcurrency, onError, destinations, maximumRetryAttempts, maximumEventAge } = own;
  return {
    Timeout: timeout ?? provider['timeout'] ?? DEFAULT_TIMEOUT_SECONDS,
    ReservedConcurrentExecutions: reservedConcurrency ?? provider['reservedConcurrency'],
    DeadLetterQueue: onError,
    EventInvokeConfig: destinations ?? maximumRetryAttempts ?? maximumEventAge,
  };
}

/** The event, or none if a filter stands beside its key, such as `sqs`, and not inside it. */
function withoutStrays(place: string, event: Table, skip: Skip): Table {
  const kind = ['sqs', 'sns', 'eventBridge', 'cloudwatchEvent', 'schedule'].find(
    (key) => event[key] !== undefined,
  );
  if (kind === undefined) return event;
  const strays = Object.fromEntries(Object.entries(event).filter(([key]) => key !== kind));
  for (const key of Object.keys(strays)) skip(`${place}.${key}`, `indent it under ${kind}`);
  const lost = lostFilterKey(strays);
  if (lost === undefined) return event;
  skip(place, unfiltered(lost));
  return {};
}

/** The map, or an empty one and a note if it comes from a variable without a value. */
function known(place: string, value: unknown, skip: Skip): Table {
  const reason = asText(tableOf(value)[UNRESOLVED]);
  if (reason === undefined) return tableOf(value);
  skip(place, reason);
  return {};
}
