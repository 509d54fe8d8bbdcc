import type { Program } from './program.ts';

/** A node logs a lost link only at this level. */
export const LOG_DISTURBANCES = { LOG_LEVEL: 'debug' };

const NEW_LEADER = '"message":"This node is now the leader';
const LOST_LINK = '"message":"Lost the link to another node"';
const GIVEN_UP = 'leader has given up on this node';
const CONTROLLER = 0;

/** When the nodes last logged a new leader or a lost link. They do so before they serve or repeat a call. */
export class Disturbances {
  readonly givenUpAt = new Map<Program, number>();
  readonly #newLeaderAt = new Map<number, number>();
  #lostLinkAt = -Infinity;

  /** Call it only with several partitions. With one, a disturbance ends the connections that it affects. */
  watch(nodes: readonly Program[]): void {
    for (const node of nodes) node.on('line', (line) => this.#read(node, line));
  }

  lastAt(partition: number): number {
    return Math.max(this.#lostLinkAt, this.#newLeaderAt.get(partition) ?? -Infinity);
  }

  #read(node: Program, line: string): void {
    if (line.includes(GIVEN_UP)) this.givenUpAt.set(node, performance.now());
    if (line.includes(LOST_LINK)) this.#lostLinkAt = performance.now();
    if (line.includes(NEW_LEADER))
      this.#newLeaderAt.set(Number(/"partition":(\d+)/.exec(line)?.[1] ?? CONTROLLER), performance.now());
  }
}
