import type { Broker } from '../../../../src/core/broker-api.ts';
import type { WindowOutcome } from '../../../../src/core/window-types.ts';
import { batchOf } from '../../../support/core/batches.ts';
import {
  createWindow,
  deadOffsets,
  lease,
  offsetsIn,
  RULES,
  settle,
  sharingFormat,
  WINDOW,
} from '../../../support/core/windows.ts';
import { Disasters } from '../../disasters.ts';
import { Violation } from '../../history.ts';
import type { Member } from '../member.ts';
import { PartitionedWorld } from '../world.ts';

const RECORDS = 400;
const TROUBLE_MS = 5_000;
const CALM_MS = 90_000;
const POLL_MS = 25;
const FORMAT = sharingFormat({ ...RULES, leaseMs: 2_000, deliveryLimit: 1_000, sizeMax: 100 });
const OUTCOMES = ['accept', 'reject', 'release'] as const;

/** Consumers on all nodes share a batch log while everything goes wrong. */
export class WindowWorld extends PartitionedWorld {
  /** By offset: the outcomes that were sent and not refused. */
  readonly #sent = Array.from({ length: RECORDS }, () => new Set<WindowOutcome>());
  readonly #finished = new Set<number>();

  override async run(): Promise<this> {
    try {
      this.machines.forEach((_, i) => this.start(i));
      await this.pass(() => this.members.filter(({ answers }) => answers).length === this.machines.length);
      const { broker } = this.members[0]!.node;
      await this.finish(createWindow(broker));
      await this.finish(broker.batches.append(batchOf('r', { ...WINDOW, count: RECORDS })));
      const disasters = new Disasters(this, []);
      disasters.begin();
      for (const name of ['a', 'b', 'c']) this.calls.supervise(this.#consume(name));
      await this.passMs(TROUBLE_MS);
      this.isEnding = true;
      disasters.end();
      this.calls.supervise(this.#checkDeadLetters());
      for (let ms = 0; this.calls.waiting !== undefined; ms += POLL_MS) {
        if (ms > CALM_MS)
          throw new Violation('a record or a dead letter is missing although there are no faults');
        await this.passMs(POLL_MS);
      }
      return this;
    } finally {
      for (const machine of this.machines) machine.process?.kill();
    }
  }

  protected override checkMember({ node }: Member): void {
    node.broker.registerTranslator('commas', FORMAT);
  }

  protected override onLeadershipEnded(): void {
    this.calls.giveUpOnEnded();
  }

  async #ask<T>(what: string, call: (broker: Broker) => Promise<T>): Promise<T | undefined> {
    await this.calls.pause(1 + this.random.below(POLL_MS));
    return this.calls.make(await this.calls.anyMember(), what, call);
  }

  async #isDone(): Promise<boolean> {
    return (await this.#ask('describe', ({ batches }) => batches.describeWindow(WINDOW)))?.lag === 0;
  }

  async #consume(name: string): Promise<void> {
    while (!(await this.#isDone())) {
      const member = await this.calls.anyMember();
      const finished = new Set(this.#finished);
      const options = { maxRecords: 3, node: member.node.placement.node };
      for (const range of (await this.calls.make(member, 'lease', ({ batches }) =>
        lease(batches, name, options),
      )) ?? []) {
        const offsets = offsetsIn(range);
        if (offsets.some((offset) => finished.has(offset)))
          throw new Violation(`a finished record of ${offsets.join()} was delivered again`);
        const outcome = OUTCOMES[this.random.below(OUTCOMES.length)]!;
        await this.calls.pause(this.random.below(POLL_MS));
        const answer = await this.calls.make(member, `${outcome} ${offsets.join()}`, async ({ batches }) => ({
          refusal: await settle(batches, name, range.first, ...offsets.map(() => outcome)),
        }));
        if (answer?.refusal !== undefined || outcome === 'release') continue;
        for (const offset of offsets) this.#sent[offset]!.add(outcome);
        if (answer !== undefined) for (const offset of offsets) this.#finished.add(offset);
      }
    }
  }

  async #checkDeadLetters(): Promise<void> {
    for (;;) {
      const dead = (await this.#isDone()) ? await this.#ask('read dead letters', deadOffsets) : undefined;
      if (dead === undefined) continue;
      const stored = new Set(dead);
      if (stored.size < dead.length) throw new Violation('a dead letter was stored twice');
      if (this.#sent.every((sent, offset) => sent.has(stored.has(offset) ? 'reject' : 'accept'))) return;
    }
  }
}
