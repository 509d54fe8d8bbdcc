import type { Clock } from '../../../../../base/clock.ts';
import { stringifyExactJson } from '../../../../../base/exact-json.ts';
import { BrokerError } from '../../../../../core/errors.ts';
import { entriesOf, readText } from '../../../management/definitions/entries.ts';
import {
  entryId,
  keyOf,
  labelOf,
  type Answers,
  type BrokerFacts,
  type CallStep,
  type QueueName,
  type Refusal,
} from '../../steps.ts';
import type { Selection } from '../selection.ts';
import type { Overview, SourceApi } from '../source-api.ts';
import type { SourceQueue } from '../source-fields.ts';
import { Comparison } from './comparison.ts';
import {
  describeRevoked,
  entryTexts,
  inVhosts,
  partsOf,
  selectDefinitions,
  without,
  type Definitions,
} from './definitions.ts';
import {
  acceptOption,
  lastDeliveryRisk,
  UNSURE_DEAD_LETTERS,
  riskName,
  unaccepted,
  type Finding,
  type RiskyFinding,
} from './findings.ts';
import { Routing } from './routing.ts';
import { defaultDeliveryLimit, nameOf, readBinding, readEstate, type SourceEstate } from './source-estate.ts';
import { Usage } from './usage.ts';
import type { EstateBinding, Resource } from '../../estate.ts';
import { judgeShovel, type Choice } from './shovels.ts';
import type { Table } from '../../../../../input/schemas/read.ts';
import { SHOVEL_COMPONENT } from '../../../model/shovels.ts';

export interface Plan extends Omit<Answers['plan'], 'conflicts' | 'comparison'> {
  /** What keeps entries or whole virtual hosts from being copied. */
  readonly conflicts: readonly string[];
  readonly revoked: readonly string[];
  readonly findings: readonly Finding[];
  /** The findings that are risks, and have not been accepted. */
  readonly risks: readonly RiskyFinding[];
  /** Why a queue's messages stay in RabbitMQ for now, by `keyOf`. */
  readonly held: ReadonlyMap<string, string>;
  readonly definitions: Definitions;
  readonly routing: Routing;
  /** RabbitMQ's, for a quorum queue that sets none. */
  readonly deliveryLimit: number;
  /** The queues that RabbitMQ's definitions have in the selected virtual hosts, without the auto-delete ones. */
  readonly defined: readonly QueueName[];
}

export interface Brokers {
  readonly api: SourceApi;
  readonly overview: Overview;
  readonly selection: Selection;
  readonly call: CallStep;
  readonly clock: Clock;
  /** The name of the command's connections, and the host and port that they go to. */
  readonly connection: string;
  readonly address: string;
}

export interface Queues {
  /** All of the selected virtual hosts, by `keyOf`. */
  readonly present: ReadonlyMap<string, SourceQueue>;
  /** Those of them that are selected, and of a kind that moves. */
  readonly copied: ReadonlyMap<string, SourceQueue>;
  /** Why a virtual host cannot be opened. */
  readonly unreachable: ReadonlyMap<string, string>;
  /** Why the command has not got the lock of a virtual host. */
  readonly unlocked: ReadonlyMap<string, string>;
}

type Compared = Answers['plan']['comparison'];

/** Finds out what can move by comparing the two brokers, and copies the definitions. */
export class Planner {
  readonly #brokers: Brokers;
  readonly #usage: Usage;
  /** The JSON of each entry that this run has imported. */
  readonly #imported = new Set<string>();

  constructor(brokers: Brokers) {
    this.#brokers = brokers;
    this.#usage = new Usage(brokers.api, brokers.clock);
  }

  /** It changes nothing. */
  async plan({ present, copied, unreachable, unlocked }: Queues): Promise<Plan> {
    const { api, overview, selection, call, connection, address } = this.#brokers;
    const whole = { rabbit_version: overview.rabbitmq_version, ...(await api.definitions()) };
    const hasVhost = (vhost: string): boolean => selection.hasVhost(vhost) && !unreachable.has(vhost);
    const file = inVhosts(whole, hasVhost);
    const choice = { present, copied, hasVhost };
    const selected = selectDefinitions(file, choice, this.#imported);
    const vhosts = file.vhosts.map((one) => readText(one, 'name'));
    const definitions = stringifyExactJson(selected.definitions);
    const { comparison: compared, ...answer } = await call('plan', {
      definitions,
      connection,
      address,
      vhosts,
    });
    if (compared.circles.length > 0) throw new BrokerError('precondition', compared.circles.join('; '));
    const source = await readEstate(api, file, present);
    const routing = new Routing(source);
    const queues = source.queues.filter((one) => copied.has(keyOf(one)));
    const obstacles = obstaclesOf(compared);
    const findings = [
      ...obstacles,
      ...this.#compare(source, compared, { routing, copied, file }),
      ...safeguardFindings(queues, source, routing, unlocked),
      ...shovelFindings(whole, choice, compared.facts),
      ...(await this.#usage.findings({
        overview,
        facts: compared.facts,
        file: whole,
        routing,
        present,
        queues,
        hasVhost,
        accepts: (risk) => selection.accepts(risk),
      })),
    ];
    const blocked = new Map([...unreachable, ...blockedVhosts(compared, selection)]);
    const risks = unaccepted(findings, selection);
    const allowed = inVhosts(selected.definitions, (vhost) => !blocked.has(vhost));
    return {
      ...answer,
      conflicts: [...unreachable.values(), ...unaccepted(obstacles, selection).map(({ text }) => text)],
      skipped: [...selected.skipped, ...answer.skipped],
      revoked: describeRevoked(whole, answer.migrated),
      findings,
      risks,
      held: heldQueues(copied, compared, blocked, risks),
      definitions: importable(allowed, compared),
      routing,
      deliveryLimit: defaultDeliveryLimit(whole),
      defined: file.queues.filter((one) => one['auto_delete'] !== true).map(nameOf),
    };
  }

  async copyDefinitions({ definitions }: Plan): Promise<void> {
    for (const part of partsOf(definitions)) await this.#brokers.call('import', { definitions: part });
    for (const text of entryTexts(definitions)) this.#imported.add(text);
  }

  #compare(
    source: SourceEstate,
    { estate, refused }: Compared,
    {
      routing,
      copied,
      file,
    }: Pick<Queues, 'copied'> & { readonly routing: Routing; readonly file: Definitions },
  ): readonly Finding[] {
    const { selection } = this.#brokers;
    // The refusal says more than that the queue is missing.
    const unborn = new Set(refused.filter(({ section }) => section === 'queues').map(keyOf));
    for (const queue of estate.queues) unborn.delete(keyOf(queue));
    const comparison = new Comparison(source, estate, {
      routing,
      isSelected: (queue) => selection.hasQueue(queue),
      isCopied: (queue) => copied.has(keyOf(queue)) && !unborn.has(keyOf(queue)),
    });
    const upstreams = file.parameters.filter(({ component }) => component === 'federation-upstream');
    const withUpstream = new Set(upstreams.map((one) => nameOf(one).vhost));
    const isFederated = (one: Resource): boolean => source.federated.has(one) && withUpstream.has(one.vhost);
    const problem = 'is federated, and Polymq has no federation. Bring the upstream messages with a shovel';
    return [
      ...comparison.findings(),
      ...source.exchanges
        .filter(isFederated)
        .map((one) => comparison.aboutExchange(one, `${labelOf(one, 'exchange')} ${problem}`)),
      ...source.queues
        .filter((one) => isFederated(one) && copied.has(keyOf(one)))
        .map((one) => ({
          text: `${labelOf(one)} ${problem}`,
          risk: { name: riskName('queue', one), queues: [one] },
        })),
    ];
  }
}

/** The safeguards that cannot be put in force. */
function safeguardFindings(
  queues: readonly Resource[],
  { strictlyLimited }: SourceEstate,
  routing: Routing,
  unlocked: Queues['unlocked'],
): readonly Finding[] {
  const deadLettering = queues.filter((one) => 'x-dead-letter-exchange' in one.settings);
  return [
    ...deadLettering
      .filter((one) => strictlyLimited.has(one) && routing.deadLetterPaths(one).length === 0)
      .map((one) => ({
        text: `A kill of the command could lose the messages of ${labelOf(one)} that are on their last delivery, because ${UNSURE_DEAD_LETTERS}`,
        risk: lastDeliveryRisk(one),
      })),
    ...Array.from(unlocked, ([vhost, refusal]): Finding => ({
      text: `The command cannot lock vhost '${vhost}' against a second one, which would reorder messages and remove its safeguards: ${refusal}`,
      risk: {
        name: `lock:${vhost}`,
        queues: queues.filter((one) => one.vhost === vhost),
        endsWithBacklog: true,
      },
    })),
  ];
}

/** A shovel that stays in RabbitMQ is of no concern once Polymq has one of its name. */
function shovelFindings(file: Table, choice: Choice, { shovels }: BrokerFacts): readonly Finding[] {
  const own = new Set(shovels.map(keyOf));
  return entriesOf(file, 'parameters')
    .filter((one) => one['component'] === SHOVEL_COMPONENT && !own.has(keyOf(nameOf(one))))
    .map((one) => judgeShovel(one, choice))
    .filter((verdict) => typeof verdict !== 'string');
}

/** What Polymq refuses to import, and what an import would do to the messages that it has. */
function obstaclesOf({ refused, endangered }: Compared): readonly Finding[] {
  // A binding fails if one of its ends does, and the comparison finds any other that is missing.
  const entries = refused.filter(({ section }) => section !== 'bindings');
  return [
    ...entries.map((one) => ({
      text: `${one.reason}${one.section === 'queues' ? '. To go on without it, add --except-queue' : ''}`,
      risk: { name: riskName(kindOf(one), one), queues: one.section === 'queues' ? [one] : [] },
    })),
    ...endangered.map((one) => ({
      text: `${one.reason}. Until then, nothing of its virtual host moves`,
      risk: { name: riskName('queue', one), queues: [] },
    })),
  ];
}

/** The definitions are imported in parts, and a part with a binding does not know that an earlier one has skipped its exchange. */
function importable(definitions: Definitions, { refused, estate }: Compared): Definitions {
  const ids = new Set(refused.map(({ id }) => id));
  const exchanges = new Set(estate.exchanges.map(keyOf));
  const lacksExchange = ({ vhost, source, kind, destination }: EstateBinding): boolean =>
    [source, ...(kind === 'exchange' ? [destination] : [])].some(
      (name) => !exchanges.has(keyOf({ vhost, name })),
    );
  return without(
    definitions,
    (section, entry) =>
      ids.has(entryId(section, entry)) || (section === 'bindings' && lacksExchange(readBinding(entry))),
  );
}

function kindOf({ section }: Refusal): string {
  return section.replace(/ies$/, 'y').replace(/s$/, '');
}

/** The virtual hosts that Polymq refuses, or whose policies would drop messages that it has. */
function blockedVhosts({ refused, endangered }: Compared, selection: Selection): ReadonlyMap<string, string> {
  const vhosts = [
    ...refused.filter(({ section }) => section === 'vhosts').map(({ name }) => name),
    ...endangered.filter((one) => !selection.accepts(riskName('queue', one))).map(({ vhost }) => vhost),
  ];
  return new Map(vhosts.map((vhost) => [vhost, 'its virtual host cannot be copied']));
}

function heldQueues(
  copied: Queues['copied'],
  { estate }: Compared,
  blocked: ReadonlyMap<string, string>,
  risks: readonly RiskyFinding[],
): ReadonlyMap<string, string> {
  const held = new Map<string, string>();
  for (const { risk } of risks)
    for (const queue of risk.queues) held.set(keyOf(queue), `it waits for ${acceptOption(risk)}`);
  const existing = new Set(estate.queues.map(keyOf));
  for (const [key, { vhost }] of copied) {
    const reason = blocked.get(vhost) ?? (existing.has(key) ? undefined : 'it does not exist in Polymq');
    if (reason !== undefined) held.set(key, reason);
  }
  return held;
}
