import { runInSlices } from '../../../../base/slices.ts';
import { NO_TAGS } from '../../../../core/message.ts';
import { BrokerError } from '../../../../core/errors.ts';
import { requireNeeds } from '../../../kit/access/declarations.ts';
import { UNNAMED } from '../../../kit/refusals/excerpt.ts';
import { traceOf } from '../../shared/calls/trace.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { brokerErrorOf } from '../../shared/calls/in-process-call.ts';
import { listOf, optionalText, structureOf, textsOf, type Input } from '../../shared/calls/input.ts';
import { TO_PUT_EVENTS } from '../access.ts';
import { busKeyOf } from '../buses.ts';
import { checked, optionalTime } from '../constraints.ts';
import { EVENTS_FAULT_ERRORS, invalid } from '../../shared/events-errors.ts';
import { busChannel, DEFAULT_BUS } from '../../event-model/events/names.ts';
import { EVENT_BYTES_MAX, newEvent, readDetail } from '../routing/event.ts';
import type { IncomingEvent } from '../routing/router.ts';
import { EVENTS_POINTS } from '../strict-points.ts';
import { chosenError } from '../../../../core/ports/faults.ts';
import type { EventsContext } from '../context.ts';
import { UNKNOWN_HOST } from '../../../../core/access/resource.ts';

const ENTRIES_MAX = 10;
const DETAIL_TYPE_CHARS_MAX = 128;
const SOURCE_CHARS_MAX = 256;
const TRACE_HEADER_CHARS_MAX = 500;
const RESOURCE_CHARS_MAX = 2_048;
/** What AWS counts for an entry's time. */
const TIME_BYTES = 14;

interface FailedEntry {
  readonly ErrorCode: string;
  readonly ErrorMessage: string;
}

/** PutEvents: responds once every target has the events, or they are durably waiting for it. An invalid entry fails alone. */
export const putEvents: ServiceOperation<EventsContext> = {
  name: 'PutEvents',
  access: TO_PUT_EVENTS,
  async run(call) {
    const entries = listOf(call.input, 'Entries').map((entry) => structureOf(entry, 'Entries'));
    try {
      return await put(call, entries);
    } catch (error) {
      for (const entry of entries.slice(0, ENTRIES_MAX + 1)) reportRefused(call, entry, brokerErrorOf(error));
      throw error;
    }
  },
};

async function put(call: Call<EventsContext>, entries: readonly Input[]): Promise<object> {
  const { eventBridge, faults } = call.services;
  checked(call.input, (the) => the.size('Entries', entries, { min: 1, max: ENTRIES_MAX }));
  if (entries.reduce((sum, entry) => sum + bytesOf(entry), 0) > EVENT_BYTES_MAX)
    throw invalid('Total size of the entries in the request is over the limit.');
  const results = entries.map((entry) => readEntry(call, entry));
  const injected = results.map((result) => ('event' in result ? injectedFailure(call, result) : undefined));
  const batch = results.filter((_, i) => injected[i] === undefined).filter((result) => 'event' in result);
  const { router } = await eventBridge();
  const routes = await runInSlices(router.planInSteps(batch));
  if (faults?.isActive === true) {
    const subjects = batch.map(({ bus, event }) => ({ resource: busChannel(bus), messageId: event.id }));
    await faults.calls.run({ operation: 'send', subjects }, () => router.store(routes));
  } else await router.store(routes);
  return {
    FailedEntryCount: results.length - batch.length,
    Entries: results.map((result, i) => {
      if ('event' in result) return injected[i] ?? { EventId: result.event.id };
      reportRefused(call, entries[i] ?? {}, new BrokerError('invalid-argument', result.ErrorMessage));
      return result;
    }),
  };
}

function injectedFailure({ services }: Call, { bus, event }: IncomingEvent): FailedEntry | undefined {
  const fault = services.faults?.calls.failEntry('send', { resource: busChannel(bus), messageId: event.id });
  return (
    fault && {
      ErrorCode: chosenError(fault, EVENTS_FAULT_ERRORS)?.type ?? 'InternalFailure',
      ErrorMessage: fault.message,
    }
  );
}

function bytesOf(entry: Input): number {
  let bytes = entry['Time'] === undefined ? 0 : TIME_BYTES;
  for (const name of ['Source', 'DetailType', 'Detail'])
    bytes += Buffer.byteLength(optionalText(entry, name) ?? '');
  return textsOf(entry, 'Resources').reduce((sum, text) => sum + Buffer.byteLength(text), bytes);
}

function readEntry(call: Call, entry: Input): IncomingEvent | FailedEntry {
  const { services, senderId } = call;
  const bus = busKeyOf(services.config, optionalText(entry, 'EventBusName') || DEFAULT_BUS);
  if (bus === undefined) return invalidArgument('EventBusName', 'is not the name or the ARN of an event bus');
  requireNeeds(call.client, TO_PUT_EVENTS.each.bus, bus);
  const [source, detailType, text] = ['Source', 'DetailType', 'Detail'].map((name) =>
    optionalText(entry, name),
  );
  if (!source) return invalidArgument('Source', 'is a required argument');
  if (!detailType) return invalidArgument('DetailType', 'is a required argument');
  if (!text) return invalidArgument('Detail', 'is a required argument');
  if (source.length > SOURCE_CHARS_MAX)
    return invalidArgument('Source', `has more than ${SOURCE_CHARS_MAX} characters`);
  if (detailType.length > DETAIL_TYPE_CHARS_MAX)
    return invalidArgument('DetailType', `has more than ${DETAIL_TYPE_CHARS_MAX} characters`);
  const traceHeader = optionalText(entry, 'TraceHeader') || traceOf(call);
  if (entry['TraceHeader'] === traceHeader && (traceHeader?.length ?? 0) > TRACE_HEADER_CHARS_MAX)
    return invalidArgument('TraceHeader', `has more than ${TRACE_HEADER_CHARS_MAX} characters`);
  const detail = readDetail(text);
  if (detail === undefined) return { ErrorCode: 'MalformedDetail', ErrorMessage: 'Detail is malformed.' };
  const [resources, time] = [textsOf(entry, 'Resources'), optionalTime(entry, 'Time')];
  if (resources.some(({ length }) => length > RESOURCE_CHARS_MAX))
    services.strict.hit(
      EVENTS_POINTS['events-resource-length'],
      busChannel(bus),
      `One of the Resources of an event from '${source}' has more than ${RESOURCE_CHARS_MAX} characters.`,
      invalid,
    );
  if (source.startsWith('aws.')) {
    const problem = `AWS would fail an event with the source '${source}', because only its own services may use aws. as a prefix.`;
    const point = EVENTS_POINTS['events-reserved-source'];
    if (services.strict.applies(point, busChannel(bus), problem))
      return {
        ErrorCode: 'NotAuthorizedForSourceException',
        ErrorMessage: `Not authorized for the source.${services.strict.label(point)}`,
      };
  }
  return {
    bus,
    senderId,
    event: newEvent(services, { source, detailType, detail, resources, time, traceHeader }),
  };
}

function invalidArgument(name: string, problem: string): FailedEntry {
  return {
    ErrorCode: 'InvalidArgument',
    ErrorMessage: `Parameter ${name} is not valid. Reason: ${name} ${problem}.`,
  };
}

function reportRefused({ services, senderId }: Call, entry: Input, error: BrokerError): void {
  const { EventBusName: name = DEFAULT_BUS, Detail: detail } = entry;
  services.clients.clientOf(senderId, UNKNOWN_HOST).reportRefused(error, () => ({
    resource: busChannel((typeof name === 'string' ? busKeyOf(services.config, name) : undefined) ?? UNNAMED),
    messages: [() => ({ body: Buffer.from(typeof detail === 'string' ? detail : ''), attributes: NO_TAGS })],
  }));
}
