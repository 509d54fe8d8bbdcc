import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Member } from '../contract.ts';
import { reportOf } from './reports.ts';

/**
 * After this many of the balancer's polls without the controller's leader, a node can count as cut off. They take about as
 * long as a node lease.
 */
const CUT_OFF_POLLS = 20;

/**
 * Detects that this node is cut off from the controller's leader. A leader that has died stays in the member list for a
 * while, but unlike a living leader it sends no new heartbeats.
 */
export class ControllerReach {
  isCutOff = false;
  #polls = 0;
  #leader: Member | undefined;

  /**
   * Call this at each poll. Pass the other members if this node cannot reach the controller's leader, and otherwise an empty
   * list.
   */
  poll(others: readonly Member[]): void {
    const before = this.#leader;
    const leader = others.find((one) => reportOf(one).owns.some(({ partition }) => partition === CONTROLLER));
    this.#leader = leader;
    this.#polls = leader !== undefined && leader.id === before?.id ? this.#polls + 1 : 0;
    const hasNewHeartbeat = leader?.about !== before?.about;
    this.isCutOff = this.#polls >= CUT_OFF_POLLS && (this.isCutOff || hasNewHeartbeat);
  }
}
