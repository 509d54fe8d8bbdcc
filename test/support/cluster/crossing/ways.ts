// The ways on which a value reaches another node.
import { ByteWriter } from '../../../../src/base/bytes.ts';
import type { Partition } from '../../../../src/cluster/partitions/partition.ts';
import { encodeMessage, type MessageView } from '../../../../src/core/message-codec.ts';
import { callLeader, type Crossing } from './link.ts';
import { channel } from './values.ts';

export type Fields = Record<string, unknown>;

export interface Samples {
  /** Returns the value as the other node has it. */
  cross(crossing: Crossing, value: Fields): Promise<Fields | undefined>;
  /** The smallest valid value. Each field is tried on it alone. */
  readonly base: Fields;
  /** For every field, a value that `base` does not have. */
  readonly values: Fields;
  /** The other fields without which a field means nothing. */
  readonly beside?: Readonly<Record<string, Fields>>;
}

/** Follows a path of keys and indexes. */
const at = (value: unknown, ...path: (string | number)[]): Fields | undefined =>
  path.reduce((one, key) => (one as Fields | undefined)?.[key], value) as Fields | undefined;

/** A value that is a part of a request. `path` leads from the leader's arguments to it. */
export function request(
  method: string,
  call: (partition: Partition, value: never) => unknown,
  answer: unknown,
  ...path: (string | number)[]
): Samples['cross'] {
  return async (crossing, value) => {
    const { args } = await callLeader(
      crossing,
      method,
      (partition) => call(partition, value as never),
      answer,
    );
    return at(args, ...path);
  };
}

/** A value that is a part of an answer. Its `message` is given, and returned, as the text of its body. */
export function answer(
  method: string,
  call: (partition: Partition) => unknown,
  wrap: (value: Fields) => unknown,
  ...path: (string | number)[]
): Samples['cross'] {
  return async (crossing, { message, ...rest }) => {
    const w = new ByteWriter();
    encodeMessage(w, { channel, body: Buffer.from(typeof message === 'string' ? message : '') }, 1, 1);
    const stored = new crossing.leader.MessageView(w.buffer.subarray(0, w.length), new Map());
    const given = wrap(message === undefined ? rest : { ...rest, message: stored });
    const got = at((await callLeader(crossing, method, call, given)).result, ...path);
    if (message === undefined) return got;
    return { ...got, message: Buffer.from((got?.['message'] as MessageView).body).toString() };
  };
}

/** A setting travels in a change to the controller's leader, and from there in the catalog. */
export function setting(kind: 'queue' | 'log', ...path: string[]): Samples['cross'] {
  return async ({ caller, leader, bytes }, value) => {
    const settings = path[0] === undefined ? value : { [path[0]]: value };
    const change = caller.encodeChanges([{ do: `update-${kind}`, channel, settings }]);
    const is = { partition: 1, settings: at(leader.decodeChanges(change), 0, 'settings') };
    const [frame] = leader.factFrames([{ of: kind, key: channel, is } as never]);
    bytes.push(...[change, frame!].map((one) => Buffer.from(one).toString('hex')));
    return at(JSON.parse(Buffer.from(frame!.subarray(1)).toString()), 0, 'is', 'settings', ...path);
  };
}

/** By the name of the table. A type that takes several ways has an entry for each. */
export type SampleList = readonly (readonly [table: string, Samples])[];
