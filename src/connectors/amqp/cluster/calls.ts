// What the AMQP connectors of two nodes ask each other. The previous release makes and answers these calls too, so never change a name or a field.
import { json, NOTHING } from '../../../core/ports/service-codecs.ts';
import { declareService, type Call } from '../../../core/ports/services.ts';
import type { ResourceAlarm } from '../../../core/queue-types.ts';
import type { ClientFacts, Occupant, Wants } from '../model/clients.ts';
import type { ShovelStatus } from '../model/shovels.ts';
import type { ShovelAction } from '../shovels/running.ts';
import type { BindingRecord } from '../topology/records.ts';
import { CLUSTER_LIMITS } from './limits.ts';

/** The question and the answer of each call to a node. */
interface Calls {
  /** The answer says whether the node is listed. */
  ping: [null, boolean];
  leave: [null, unknown];
  uses: [UsesQuestion, readonly Use[]];
  /** The answer lists the requesters that are gone. */
  replies: [readonly Reply[], readonly string[]];
  report: [Report, unknown];
  'send-report': [null, unknown];
  shovel: [readonly [action: ShovelAction, key: string], Report];
  figures: [{ readonly query: string; readonly wants: Wants }, NodeStats];
  close: [readonly [connection: number, reason: string], unknown];
}

/** Their answers are large, or wait for the store. */
const SLOW_CALLS: readonly (keyof Calls)[] = ['replies', 'shovel', 'figures'];

/** The answer is undefined if the node does not run the connector, and so has no clients. */
type NodeCall = {
  [Name in keyof Calls]: Call<readonly [Name, Calls[Name][0]], Calls[Name][1] | undefined>;
}[keyof Calls];

export type Handlers = {
  readonly [Name in keyof Calls]: (
    question: Calls[Name][0],
    from: string,
  ) => Calls[Name][1] | Promise<Calls[Name][1]>;
};

export const NODE_CALLS = declareService<NodeCall>({
  name: 'amqp.nodes',
  since: '0.8.0',
  target: 'node',
  request: json(),
  answer: json(),
  timeoutMs: ([name]) => (SLOW_CALLS.includes(name) ? CLUSTER_LIMITS.slowAnswerMs : CLUSTER_LIMITS.answerMs),
  isOptional: true,
});

/** What a node tells the controller's leader, which runs the migrations and the delay queues. */
export type ControllerCall =
  | readonly ['bound', BindingRecord]
  | readonly ['delays', readonly [vhost: string, isDeleted: boolean]];

export const CONTROLLER_CALLS = declareService<Call<ControllerCall, undefined>>({
  name: 'amqp.nodes',
  since: '0.8.0',
  target: 'leader',
  request: json(),
  answer: NOTHING,
});

export interface UsesQuestion {
  readonly vhost: string;
  readonly names: readonly string[];
  /** The node first finishes its own changes of these queues. Whoever holds their locks must not ask for that. */
  readonly waits: boolean;
}

export type Use = readonly [consumers: number, usedAt: number];

export interface Reply {
  readonly vhost: string;
  readonly name: string;
  /** The route, properties, body and any sections, in base64. Absent if the sender only asks whether the requester is there. */
  readonly parts?: readonly string[];
}

export interface Report {
  /** Empty unless a virtual host or a user has a limit. */
  readonly occupants: readonly Occupant[];
  readonly shovels: Readonly<Record<string, ShovelStatus>>;
  readonly alarms: readonly ResourceAlarm[];
}

/** The counters of one virtual host, exchange or queue. */
export type Counters = Record<string, number>;

export interface NodeStats {
  /** By the names of `countersIn`, without what other nodes have contributed. */
  readonly counters: Readonly<Record<string, Counters>>;
  readonly clients: readonly ClientFacts[];
}
