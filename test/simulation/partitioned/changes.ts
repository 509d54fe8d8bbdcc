import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { Violation } from '../history.ts';
import { orRefusal, type Calls } from './calls.ts';
import { DEAD } from './channels.ts';
import type { Member } from './member.ts';
import type { Traffic } from './traffic.ts';
import type { PartitionedWorld } from './world.ts';

const COUNTER = { kind: 'counter', key: 'the one' };

/** Clients that change the catalog from several nodes at once. */
export class Changes {
  readonly #world: PartitionedWorld;
  readonly #calls: Calls;
  readonly #traffic: Traffic;
  /** The versions of the counter whose writes were confirmed. */
  readonly #won = new Set<number>();
  #newest = 0;
  #names = 0;

  constructor(world: PartitionedWorld, traffic: Traffic) {
    this.#world = world;
    this.#calls = world.calls;
    this.#traffic = traffic;
  }

  /** Called after every step. */
  check({ name, node: { access } }: Member): void {
    const version = access.catalog.registry.get(COUNTER.kind, COUNTER.key)?.version ?? 0;
    if (version < this.#newest && access.isCurrent)
      throw new Violation(`${name} is current with version ${version}, and ${this.#newest} is confirmed`);
  }

  async count(): Promise<void> {
    await Promise.all([this.#countOnce(), this.#countOnce()]);
  }

  /**
   * Two clients create the same queue. Each then uses it through another node, as soon as it learns that the queue
   * exists.
   */
  async create(): Promise<void> {
    const channel = this.#newName();
    const make = async (): Promise<unknown> =>
      this.#calls.make(await this.#calls.anyMember(), `create ${channel}`, (broker) =>
        orRefusal(broker.change([{ do: 'create-queue', channel }]), 'already-exists'),
      );
    const both = [make(), make()];
    for (const answer of both) {
      const isMade = answer.then((one) => one !== undefined);
      this.#calls.supervise(this.#traffic.settleAfter(() => isMade, { kind: 'move', channel }));
      this.#calls.supervise(
        isMade.then(async (is) => is && this.#traffic.send(await this.#calls.anyMember(), [channel])),
      );
    }
    const answers = await Promise.all(both);
    if (answers.every((answer) => Array.isArray(answer))) throw new Violation(`${channel} was made twice`);
    if (answers.every((answer) => answer === 'refused')) throw new Violation(`nobody made ${channel}`);
  }

  /** Gives a queue a dead-letter target, and rejects one of its messages immediately afterwards. */
  async update(): Promise<void> {
    const channel = this.#newName();
    const change = async (one: Change): Promise<boolean> => {
      const member = await this.#calls.anyMember();
      return (
        (await this.#calls.make(member, `${one.do} ${channel}`, (broker) => broker.change([one]))) !==
        undefined
      );
    };
    if (
      !(await change({
        do: 'create-queue',
        channel,
        settings: { expiredLeaseTo: 'origin' },
      }))
    )
      return;
    await this.#traffic.send(await this.#calls.anyMember(), [channel]);
    const settings = { deadLetter: { target: { channel: DEAD }, reasons: ['rejected'] } } as const;
    await this.#traffic.settleAfter(
      () => change({ do: 'update-queue', channel, settings }),
      { kind: 'reject' },
      channel,
    );
  }

  /** Two clients send to a queue that does not exist yet. */
  async createMissing(): Promise<void> {
    const channel = this.#newName();
    const send = (member: Member): Promise<void> =>
      this.#traffic.send(member, [channel], {
        form: 'send',
        createMissing: true,
        together: this.#world.random.chance(0.3),
      });
    await Promise.all([this.#traffic.pipeline(send), this.#traffic.pipeline(send)]);
  }

  async #countOnce(): Promise<void> {
    await this.countAt(await this.#calls.anyMember());
  }

  /** Resolves with whether the controller gave an answer. */
  async countAt(member: Member): Promise<boolean> {
    const isAnswered = await this.#calls.make(member, 'count', async (broker) => {
      await member.node.placement.current();
      const expected = broker.registry.get(COUNTER.kind, COUNTER.key)?.version ?? 0;
      const change = { do: 'put', ...COUNTER, value: member.name, expected } as const;
      const answer = await orRefusal(broker.change([change]), 'precondition', 'already-exists');
      // A refusal confirms the write that won, whose own client may have lost its leader.
      this.#newest = Math.max(this.#newest, expected + 1);
      if (answer === 'refused') return true;
      const [version = 0] = answer;
      if (version !== expected + 1 || this.#won.has(version))
        throw new Violation(`version ${version} is given to ${member.name}, who expected ${expected}`);
      this.#won.add(version);
      return true;
    });
    return isAnswered === true;
  }

  #newName(): ChannelName {
    const channel = `made-${this.#names++}` as ChannelName;
    this.#world.queues.push(channel);
    return channel;
  }
}
