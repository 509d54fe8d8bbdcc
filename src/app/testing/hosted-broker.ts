import * as v from 'valibot';
import { SystemClock } from '../../base/clock.ts';
import { stringifyExactJson } from '../../base/exact-json.ts';
import { SystemIds } from '../../base/ids.ts';
import { silentLog, type Log } from '../../base/log.ts';
import { OpenGate } from '../../core/access/gatekeeper.ts';
import { readTextFile } from '../../input/files/read-file.ts';
import { isTable, readShape } from '../../input/schemas/read.ts';
import { structure } from '../../input/schemas/shapes.ts';
import { valuesSource, type Source } from '../../ops/config/source.ts';
import { yamlSource } from '../../ops/config/yaml-source.ts';
import { connectionDetails, PRIVATE_SETTINGS, privateDefaults } from '../dev/private-broker.ts';
import { startOnStandardPorts } from '../dev/standard-ports.ts';
import { started } from '../instance.ts';
import { chooseProtocols } from '../protocol-choice.ts';
import { configOfSources } from '../read-config.ts';
import { SETTINGS, type Config } from '../settings.ts';
import { SingleNodeRoot } from '../single-node-root.ts';
import { requireNodeVersion } from '../version.ts';
import { mergeFiles } from '../sources/config-files.ts';
import { explainListenFailure } from '../serving/listen-failure.ts';
import { NO_HOST } from '../../core/access/resource.ts';

const configShape = v.union([v.string(), v.custom(isTable)]);

const optionsShape = structure({
  config: v.optional(
    v.union(
      [configShape, v.array(configShape)],
      'must be settings, or the path of a file with settings, or a list of those',
    ),
  ),
  protocols: v.optional(v.array(v.string('must be the name of a protocol'), 'must be a list of protocols')),
  strict: v.optional(v.boolean('must be true or false')),
  strictPoints: v.optional(v.array(v.string('must be the name of a point'), 'must be a list of points')),
  standardPorts: v.optional(v.boolean('must be true or false')),
});

type Options = v.InferOutput<typeof optionsShape>;

/** A test is shown the warnings that have one of these fields. */
const SHOWN_FIELDS = ['strictPoint', 'enforcedPoint', 'relaxedSetting', 'unsupported'];

export type HostedBroker = Awaited<ReturnType<typeof startHostedBroker>>;

/** Starts a test broker in this thread. Its methods take and return plain data. `warn` gets the warnings of strict mode, and those about what `serve` would refuse or Polymq lacks. */
export async function startHostedBroker(options: unknown, warn?: (warning: string) => void) {
  const log: Log = {
    ...silentLog,
    child: () => log,
    warn(message, fields) {
      if (SHOWN_FIELDS.some((name) => fields?.[name] !== undefined)) warn?.(message);
    },
  };
  const given = readOptions(options);
  const config = configOf(given);
  requireNodeVersion();
  const root = new SingleNodeRoot({ config, clock: new SystemClock(), ids: new SystemIds(), log });
  await (given.standardPorts === true ? startOnStandardPorts(root) : root.start()).catch((error: unknown) => {
    throw explainListenFailure(error, config);
  });
  const gate = new OpenGate(root.broker);
  const api = started(root.testApi);
  return {
    ...connectionDetails(root),
    methods: {
      waitForMessage: (input: unknown) => api.waitForMessage(input),
      expectNoMessage: (input: unknown) => api.expectNoMessage(input).then(() => undefined),
      waitUntilIdle: (input: unknown) => api.waitUntilIdle(input).then(() => undefined),
      waitForConsumer: (input: unknown) => api.waitForConsumer(input),
      startOutage: (input: unknown) => api.faults.startOutage(input),
      endOutage: () => api.faults.endOutage(),
      trace: async (query: unknown) =>
        (await import('../../ops/test-api/trace-query.ts')).traceOf(query, gate.clientOf('', NO_HOST), {
          gate,
          traces: root.traces,
          checkChannel: (channel) => api.checkTraced(channel),
          resources: { open: () => root.openResources() },
          clock: { now: () => api.now().now },
        }),
      advance: (input: unknown) => api.advance(input).then(() => undefined),
      now: () => api.now().now,
      addFault: (input: unknown) => api.faults.addChecked(input),
      listFaults: () => api.faults.list(),
      removeFault: (id: unknown) => api.faults.remove(String(id)),
      clearFaults: () => api.faults.clear(),
      reset: (input: unknown) => api.reset(input).then(() => undefined),
      stop: () => root.stop(),
    },
  };
}

function readOptions(options: unknown): Options {
  const read = readShape(optionsShape, options);
  if (!('value' in read))
    throw new TypeError(`startTestBroker: ${[...read.problems[0].path, read.problems[0].text].join(' ')}`);
  return read.value;
}

/** The given settings are read as a configuration file is. They rank above the test defaults, but cannot turn the test API off. */
function configOf({ config = {}, protocols, strict, strictPoints, standardPorts }: Options): Config {
  const sourceOf = (one: unknown, name: string): Source =>
    typeof one === 'string'
      ? yamlSource(one, readTextFile(name, one), SETTINGS)
      : yamlSource(name, stringifyExactJson(one), SETTINGS);
  const given = Array.isArray(config)
    ? mergeFiles(config.map((one, index) => sourceOf(one, `config[${index}]`)))
    : sourceOf(config, 'config');
  const defaults = { ...privateDefaults(standardPorts, [given]), ...(protocols && switchesFor(protocols)) };
  return configOfSources([
    valuesSource(
      'flag',
      new Map(
        Object.entries({
          ...PRIVATE_SETTINGS,
          'strict.enable': strict,
          'strict.points': strictPoints?.join(','),
        }),
      ),
    ),
    given,
    valuesSource('default', new Map(Object.entries(defaults))),
  ]);
}

/** Turns on the connectors of these protocols, and turns off the others. */
function switchesFor(words: readonly string[]): Readonly<Record<string, boolean>> {
  const { switches, problems } = chooseProtocols(words, configOfSources([]));
  if (problems.length > 0) throw new TypeError(`startTestBroker: ${problems.join(' ')}`);
  return Object.fromEntries(switches);
}
