/* Tries one sample as each user, and lists what went wrong. */
import { vi } from 'vitest';
import { AuditLog } from '../../src/ops/security/audit.ts';
import { applyAclsToAllChannels, denials, OTHER_NETWORK, OWN_NETWORK } from './denied-hosts.ts';
import { kafka } from './samples/kafka.ts';
import { format, operationOf, type Protocol, type Sample } from './sample.ts';
import { Scene, SCENE_NAME, SECRET, SLOTS, type Caller } from './scene.ts';
import { differences, readRegistry, readState } from './state.ts';
import { allBut, EVERYTHING, parseNeeds, type Need, type SharedBroker } from './teams.ts';

const MARKERS = new RegExp(`${SECRET}|${btoa(SECRET)}|password-of-|red\\d+[a-d]`, 'g');
const QUOTED_CHARS_MAX = 400;
/** 1 means any. */
const ALL_ACLS_OF_OWNER = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: 'User:red',
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};

interface Outcome {
  readonly isDone: boolean;
  readonly answer: string;
  /** The types of the caller's new audit entries. */
  readonly audit: readonly string[];
}

export class Trial {
  readonly #broker: SharedBroker;
  readonly #protocol: Protocol;
  readonly #sample: Sample;
  readonly #operation: string;
  readonly #problems: string[] = [];
  /** The log merges repeats, so its list cannot tell which request an entry is from. */
  readonly #audit = vi.spyOn(AuditLog.prototype, 'record');

  constructor(broker: SharedBroker, protocol: Protocol, sample: Sample) {
    this.#broker = broker;
    this.#protocol = protocol;
    this.#sample = sample;
    this.#operation = operationOf(protocol, sample.request);
  }

  async run(): Promise<readonly string[]> {
    const needs = parseNeeds(this.#sample.needs);
    const isHeld = this.#sample.type === 'held';
    await this.#inScene(SLOTS, async (scene) => {
      await this.#keptOut('the other team', scene.as('blue'));
      await this.#keptOut('a user without rights', scene.as('nobody'));
      if (!isHeld) for (const index of needs.keys()) await this.#lacking(scene, index);
      await this.#allowed(scene, 0);
    });
    // A refusal may end what the connection holds.
    if (isHeld)
      for (const index of needs.keys()) await this.#inScene(SLOTS, (scene) => this.#lacking(scene, index));
    for (let choice = 1; needs.some(({ rights }) => choice < rights.length); choice++)
      await this.#inScene(SLOTS, (scene) => this.#allowed(scene, choice));
    if (this.#sample.type === 'guarded') await this.#mixed(needs);
    return this.#problems;
  }

  /** Whether a denial can apply: the request needs a right to a resource of the owner, who need not be an administrator. */
  static canBeDenied({ type, needs }: Sample): boolean {
    return type === 'guarded' && /\$[a-d]/.test(needs) && !needs.includes('polymq.admin');
  }

  /** The owner has exactly the needs, and is denied its resources: first from its own host, and then only from another. */
  async runWithDeniedHosts(): Promise<readonly string[]> {
    applyAclsToAllChannels(/red\d+[a-d]/);
    await this.#inScene(SLOTS, async (scene) => {
      const owner = scene.as('red');
      const root = scene.as('root');
      const deny = (host: string) =>
        kafka('CreateAcls', { creations: denials('red', host, 'red') }).run(root);
      const allow = () => kafka('DeleteAcls', { filters: [ALL_ACLS_OF_OWNER] }).run(root);
      this.#broker.grant(parseNeeds(owner.fill(this.#sample.needs)));
      try {
        await deny(OWN_NETWORK);
        const denied = await this.#attempt(owner);
        if (denied.isDone || !this.#protocol.refusal.test(denied.answer))
          this.#report('the owner was not refused at a denied host', denied.answer);
        await allow();
        if (denied.isDone) return;
        await deny(OTHER_NETWORK);
        const { isDone, answer } = await this.#attempt(owner);
        if (!isDone) this.#report('the denial of another host has refused the owner', answer);
      } finally {
        await allow();
      }
    });
    return this.#problems;
  }

  /** The other team names its own resources, and one of the owner's. */
  async #mixed(needs: readonly Need[]): Promise<void> {
    const slots = SLOTS.filter((slot) => this.#sample.needs.includes(`$${slot}`));
    if (slots.length < 2 || needs.some(({ channel }) => !channel.includes('$'))) return;
    // A Service Bus subscription's name begins with its topic's, so whoever has the topic's prefix has it too.
    for (const slot of slots.filter((one) =>
      needs.some(({ channel }) => /\$([a-d])/.exec(channel)?.[1] === one),
    ))
      await this.#inScene([slot], (scene) =>
        this.#keptOut(`the other team, with only $${slot} the owner's,`, scene.as('blue'), {
          known: `$${slot}`,
        }),
      );
    await this.#inScene([], async (scene) => {
      const { isDone, answer } = await this.#attempt(scene.as('blue'));
      if (!isDone) this.#report('the other team failed with its own resources', answer);
    });
  }

  async #lacking(scene: Scene, index: number): Promise<void> {
    const owner = scene.as('red');
    const needs = parseNeeds(owner.fill(this.#sample.needs));
    const missing = needs[index]!;
    this.#broker.grant(allBut(needs, missing));
    await this.#keptOut(`the owner without ${missing.rights.join('|')} ${missing.channel}`, owner, {
      missing,
    });
  }

  async #keptOut(
    who: string,
    caller: Caller,
    { missing, known }: { missing?: Need; known?: string } = {},
  ): Promise<void> {
    const { type, needs, request, witness } = this.#sample;
    const isOwner = missing !== undefined;
    const before = await readState(caller.scene, witness, !isOwner);
    const { isDone, answer, audit } = await this.#attempt(caller);
    const changes = differences(before, await readState(caller.scene, witness, !isOwner));
    for (const change of changes) this.#report(`${who} changed the state`, change);

    const mustBeRefused =
      type === 'guarded' ? needs !== '' || this.#sample.isPrivate === true : type === 'held' && isOwner;
    const given = format(caller.fill([request.input, known, isOwner && mustBeRefused && '$a $b $c $d']));
    // Earlier scenes have connected resources of both teams, so their names are no secret.
    const seen = answer
      .match(MARKERS)
      ?.find(
        (marker) =>
          !given.includes(marker) && (!marker.startsWith('red') || caller.scene.concernsOwner(marker)),
      );
    if (seen !== undefined) this.#report(`${who} saw ${seen}`, answer);

    if (isDone) {
      if (mustBeRefused) this.#report(`${who} was not refused`, answer);
    } else if (this.#protocol.refusal.test(answer)) {
      if (!audit.includes('denied')) this.#report(`${who} was refused without an audit entry`, answer);
      if (isOwner && this.#protocol.explain?.(this.#operation, missing).test(answer) === false)
        this.#report(`${who} was not told what is missing`, answer);
    } else if (type !== 'held' || isOwner) this.#report(`${who} got an error that is no refusal`, answer);
  }

  /** The owner has exactly the needs. Where one of several rights is enough, it has the one with the index `choice`. */
  async #allowed(scene: Scene, choice: number): Promise<void> {
    const owner = scene.as('red');
    const needs = parseNeeds(owner.fill(this.#sample.needs)).map((need) => ({
      ...need,
      rights: [need.rights[choice] ?? need.rights[0]!],
    }));
    this.#broker.grant(needs);
    const who = `the owner with ${needs.map(({ rights }) => rights.join()).join(', ') || 'no right'}`;
    const before = readRegistry(scene);
    const { isDone, answer, audit } = await this.#attempt(owner);
    if (!isDone) {
      this.#report(`${who} failed`, answer);
      return;
    }
    if (this.#sample.type === 'filtered' && this.#sample.witness === undefined && answer.search(MARKERS) < 0)
      this.#report(`${who} saw nothing`, answer);

    if (this.#sample.request.fails === true) return;
    const declared =
      this.#sample.isAudited === false ? 'none' : this.#protocol.operations[this.#operation]?.audit;
    const change = differences(before, readRegistry(scene)).find((one) => /^. definition/.test(one));
    const hasChange = audit.includes('resource') || audit.includes('user');
    if ((declared === 'change' || change !== undefined) && !hasChange)
      this.#report('a change was not audited', change ?? answer);
    if (declared === 'read' && !audit.includes('read')) this.#report('a read was not audited', answer);
    if (this.#sample.isAudited === true && !hasChange && !audit.includes('read'))
      this.#report('the promised audit entry is missing', answer);
  }

  async #attempt(caller: Caller): Promise<Outcome> {
    // What a connection holds may be refused as soon as its right ends, which is before the request.
    if (this.#sample.type !== 'held') this.#audit.mockClear();
    const outcome = await this.#sample.request.run(caller).then(
      (answer) => ({ isDone: true, answer: format(answer) }),
      (error: unknown) => ({ isDone: false, answer: format(error) }),
    );
    if (!outcome.isDone) caller.forgetClients();
    const entries = this.#audit.mock.calls.filter(([, user]) => user === caller.user);
    if (format(entries).includes(SECRET)) this.#report('the audit log has a secret', format(entries));
    return { ...outcome, audit: entries.map(([type]) => type) };
  }

  async #inScene(owned: readonly string[], use: (scene: Scene) => Promise<void>): Promise<void> {
    const scene = new Scene(this.#broker, owned);
    this.#broker.grant(EVERYTHING);
    try {
      for (const { input, run, operation } of this.#sample.setUp) {
        const names = format(scene.as('red').fill(input)).match(SCENE_NAME);
        const isOfOtherTeam = names?.every((name) => name.startsWith('blue')) === true;
        await run(scene.as(isOfOtherTeam ? 'blue' : 'red')).catch((cause: unknown) => {
          throw new Error(`The set-up failed at ${operation}: ${format(cause)}`, { cause });
        });
      }
      this.#audit.mockClear();
      await use(scene);
    } finally {
      await scene.close();
    }
  }

  #report(problem: string, evidence: string): void {
    this.#problems.push(`${problem}: ${evidence.slice(0, QUOTED_CHARS_MAX)}`);
  }
}
