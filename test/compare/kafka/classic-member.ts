import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { codeName, type Answer, type Client } from './client.ts';
import type { Context } from './context.ts';
import type { Identity } from './members.ts';
import { isStatic, type Claim } from './steps.ts';

export interface Profile {
  readonly topics: readonly string[];
  readonly protocols: readonly string[];
  readonly version: number;
}

/** A successful join. */
interface News {
  readonly name: string;
  readonly answer: Answer<'JoinGroup'>;
  readonly isNewGeneration: boolean;
}

/** What one process knows of its place in a classic group. */
export class ClassicMember {
  readonly name: string;
  id = '';
  /** With `promised`, it has an id with which it has not joined yet. */
  state: 'out' | 'promised' | 'joined' | 'synced' = 'out';
  isWaiting = false;
  /** The last that the broker has accepted. */
  profile: Profile = { topics: [], protocols: ['range'], version: 9 };
  /** Its user data. */
  revision = 0;
  protocol = 'range';
  /** The group's members, if this one is the leader. */
  led: Answer<'JoinGroup'>['members'] = [];
  partitions: readonly string[] = [];
  readonly #context: Context;
  readonly #client: Client;
  readonly #replacedId: string;
  #generation: number;
  #news: News | undefined;

  constructor(context: Context, name: string, replaced?: ClassicMember) {
    this.name = name;
    this.#context = context;
    this.#client = context.newClient(name);
    this.#replacedId = replaced?.id ?? '';
    this.#generation = replaced === undefined ? -1 : replaced.#generation;
  }

  get hasUnusedId(): boolean {
    return this.state === 'promised' && !this.isWaiting;
  }

  identity(claim?: Claim): Identity {
    const shift = { stale: -1, previous: -1, ahead: 1, replaced: 0, none: 0 }[claim ?? 'none'];
    return {
      // A broker answers a connection's requests in order.
      client: this.isWaiting ? this.#context.admin : this.#client,
      memberId: claim === 'replaced' ? this.#replacedId : this.id,
      groupInstanceId: isStatic(this.name) ? this.name : null,
      generationIdOrMemberEpoch: this.#generation < 0 ? -1 : this.#generation + shift,
    };
  }

  /** Returns the line for the view. Only the order of generations means anything, so it has no number. */
  applyJoin(answer: Answer<'JoinGroup'>, profile: Profile): string {
    const { errorCode, generationId, protocolName } = answer;
    if (errorCode !== 0 && errorCode !== ErrorCode.MEMBER_ID_REQUIRED) {
      this.learn(errorCode);
      return `join: ${codeName(errorCode)}`;
    }
    this.id = answer.memberId;
    this.profile = profile;
    this.state = errorCode === 0 ? 'joined' : 'promised';
    if (errorCode !== 0) return `join: ${codeName(errorCode)}`;
    const order = ['an earlier', 'the same', 'a new'][Math.sign(generationId - this.#generation) + 1];
    this.#news = { name: this.name, answer, isNewGeneration: generationId !== this.#generation };
    this.#generation = generationId;
    this.protocol = protocolName ?? '';
    this.led = answer.members;
    return `join: ok, ${order} generation, protocol ${protocolName}`;
  }

  applySync(errorCode: number, partitions: readonly string[]): void {
    this.partitions = partitions;
    if (errorCode === 0) this.state = 'synced';
    else if (this.state !== 'promised') this.learn(errorCode);
  }

  takeNews(): News | undefined {
    const news = this.#news;
    this.#news = undefined;
    return news;
  }

  learn(errorCode: number): void {
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_INSTANCE_ID)
      this.forget();
  }

  forget(): void {
    this.id = '';
    this.state = 'out';
    this.#generation = -1;
    this.led = [];
    this.partitions = [];
  }
}
