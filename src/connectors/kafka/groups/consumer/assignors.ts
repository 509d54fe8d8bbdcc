import { partitionKey, type Partitions } from './partitions.ts';

/** Comparisons of members after which `uniform` stops evening out. Its result is valid at every step. */
const BALANCE_STEPS_MAX = 50_000_000;

export interface Subscriber {
  /** Orders the members. A static member keeps it when it restarts. */
  readonly name: string;
  readonly topics: ReadonlySet<string>;
  /** Its share of the previous assignment. */
  readonly target: Partitions;
}

interface AssignedTopic {
  readonly name: string;
  readonly id: string;
  readonly partitions: number;
}

/** Gives each partition of the topics to one of its subscribers. The result is in the order of `members`. */
type Assignor = (members: readonly Subscriber[], topics: readonly AssignedTopic[]) => Partitions[];

/** The first is the default. */
export const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', uniform],
  ['range', range],
]);

/** Cuts each topic into consecutive ranges, so that a member gets the same partitions of topics of the same size. */
function range(members: readonly Subscriber[], topics: readonly AssignedTopic[]): Partitions[] {
  const shares = members.map((member) => ({ member, keys: new Set<string>() }));
  const sorted = shares.toSorted((a, b) => (a.member.name < b.member.name ? -1 : 1));
  for (const { name, id, partitions } of topics) {
    const subscribers = sorted.filter(({ member }) => member.topics.has(name));
    let next = 0;
    subscribers.forEach(({ keys }, i) => {
      const end = next + Math.ceil((partitions - next) / (subscribers.length - i));
      while (next < end) keys.add(partitionKey(id, next++));
    });
  }
  return shares.map(({ keys }) => keys);
}

interface Share {
  readonly member: Subscriber;
  /** Each of its partitions, with the members that could take it. */
  readonly held: Map<string, readonly Share[]>;
}

/** Leaves partitions with their owners, gives the others to the subscribers with the fewest, and then evens out the counts. */
function uniform(members: readonly Subscriber[], topics: readonly AssignedTopic[]): Partitions[] {
  const shares = members.map((member): Share => ({ member, held: new Map() }));
  const owners = new Map(
    shares.flatMap((share) => Array.from(share.member.target, (key) => [key, share] as const)),
  );
  const free: { readonly key: string; readonly takers: readonly Share[] }[] = [];
  for (const { name, id, partitions } of topics) {
    const takers = shares.filter(({ member }) => member.topics.has(name));
    for (let partition = 0; partition < partitions && takers.length > 0; partition++) {
      const key = partitionKey(id, partition);
      const owner = owners.get(key);
      if (owner?.member.topics.has(name) === true) owner.held.set(key, takers);
      else free.push({ key, takers });
    }
  }
  for (const { key, takers } of free.sort((a, b) => a.takers.length - b.takers.length))
    lightest(takers).held.set(key, takers);
  evenOut(shares);
  return shares.map(({ held }) => new Set(held.keys()));
}

/** Moves partitions from the members with the most, until no move would narrow a difference of two or more. */
function evenOut(shares: readonly Share[]): void {
  let steps = 0;
  const giveOne = ({ held }: Share): boolean => {
    let refused: readonly Share[] | undefined;
    for (const [key, takers] of held) {
      if (takers === refused) continue;
      steps += takers.length;
      const taker = lightest(takers);
      if (taker.held.size < held.size - 1) {
        taker.held.set(key, takers);
        return held.delete(key);
      }
      refused = takers;
    }
    return false;
  };
  for (let hasMoved = shares.length > 1; hasMoved;) {
    hasMoved = false;
    let givers = shares;
    while (givers.length > 0 && (steps += shares.length) < BALANCE_STEPS_MAX) {
      const giver = givers.reduce((most, one) => (one.held.size > most.held.size ? one : most));
      if (giver.held.size - lightest(shares).held.size < 2) break;
      if (giveOne(giver)) hasMoved = true;
      else givers = givers.filter((one) => one !== giver);
    }
  }
}

function lightest(shares: readonly Share[]): Share {
  return shares.reduce((least, one) => (one.held.size < least.held.size ? one : least));
}
