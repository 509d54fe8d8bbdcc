import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import type { Member } from '../contract.js';
import { reportOf } from './reports.js';

/** About one node lease of the balancer's polls. */
const CUT_OFF_POLLS = 20;

/** Tells a node that is cut off from the controller's leader from one whose leader has died and is still in the member list. */
export class ControllerReach {
  isCutOff = false;
  #polls = 0;
  #leader: Member | undefined;

  /** Call it at each poll, with the other members if this node misses the leader, and otherwise with none. */
  poll(others: readonly Member[]): void {
    const before = this.#leader;
    const leader = others.find((one) => reportOf(one).owns.some(({ partition }) => partition === CONTROLLER));
    this.#leader = leader;
    this.#polls = leader !== undefined && leader.id === before?.id ? this.#polls + 1 : 0;
    const hasNewHeartbeat = leader?.about !== before?.about;
    this.isCutOff = this.#polls >= CUT_OFF_POLLS && (this.isCutOff || hasNewHeartbeat);
  }
}
