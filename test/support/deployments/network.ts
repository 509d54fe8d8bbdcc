import { execFileSync, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

const DEVICE = 'eth0';
/** A bridge would otherwise borrow the address of one of its ports, and change it when that host is detached. */
const BRIDGE_MAC = '02:00:00:00:00:01';
/** The routing rule that delivers a host's own packets. The rules that drop packets come before it. */
const DELIVERY_PRIORITY = 32_000;
const HOST_PART = 254;
/** Alternative queueing disciplines for a device's outgoing packets. The first that the kernel supports is used. */
type Disciplines = readonly (readonly string[])[];
/**
 * Delay and loss, or else a link that is too slow for the test's traffic, so that packets queue and some are dropped.
 */
const SLOW: Disciplines = [
  ['netem', 'delay', '80ms', '40ms', 'loss', '3%'],
  ['tbf', 'rate', '2mbit', 'burst', '4kb', 'latency', '200ms'],
];

/** Why network namespaces cannot be created here, or undefined if they can. */
export const networkMissing: string | undefined = whyMissing();

function whyMissing(): string | undefined {
  if (process.platform !== 'linux') return 'network namespaces are of Linux';
  if (process.getuid?.() !== 0) return 'network namespaces need root';
  const name = `pq${process.pid}probe`;
  const made =
    ran('netns', 'add', name) &&
    ran('link', 'add', `pq${process.pid}p`, 'type', 'bridge') &&
    ran('netns', 'exec', name, 'true');
  ran('link', 'del', `pq${process.pid}p`);
  ran('netns', 'del', name);
  return made ? undefined : '`ip netns` cannot be used here';
}

function ran(...args: readonly string[]): boolean {
  return spawnSync('ip', args, { stdio: 'ignore' }).status === 0;
}

function ip(...args: readonly string[]): void {
  const { status, stderr, error } = spawnSync('ip', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`ip ${args.join(' ')}: ${error?.message ?? stderr}`);
}

/** Runs several commands of `ip` in a namespace, nearly at once. */
function ipIn(space: string, commands: readonly string[]): void {
  execFileSync('ip', ['-n', space, '-batch', '-'], { input: commands.join('\n') });
}

/** Sets or removes the queueing discipline of a device's outgoing packets. */
function tc(verb: 'replace' | 'del', device: string, discipline: readonly string[] = []): boolean {
  return (
    spawnSync('tc', ['qdisc', verb, 'dev', device, 'root', ...discipline], { stdio: 'ignore' }).status === 0
  );
}

/** TCP packets from one address to another. */
export interface Packets {
  readonly from: string;
  readonly to: string;
  /** Their source or destination port. Default: any. */
  readonly port?: `${'sport' | 'dport'} ${number}`;
}

let networks = 0;
const living = new Set<Network>();
process.on('exit', () => {
  for (const network of living) network.remove();
});

/** Hosts in their own network namespaces, connected by a bridge. Each fault returns the function that ends it. */
export class Network {
  /** A host is known by its address. */
  readonly hosts: readonly string[];
  /** The address of this process. */
  readonly clientAddress: string;
  readonly #id = `pq${process.pid}${String.fromCharCode(97 + (networks++ % 26))}`;
  readonly #bridge = `${this.#id}c`;
  #drops = 0;

  constructor(count: number) {
    sweep();
    const prefix = freePrefix();
    this.hosts = Array.from({ length: count }, (_, i) => `${prefix}.${i + 1}`);
    this.clientAddress = `${prefix}.${HOST_PART}`;
    living.add(this);
    try {
      this.#build();
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** The prefix that makes a command run on a host. */
  on(host: string): readonly string[] {
    return ['ip', 'netns', 'exec', this.#name(host)];
  }

  /** Detaches the host from the bridge. Both ends keep their link, but nothing gets through. */
  detach(host: string): () => void {
    ip('link', 'set', this.#name(host), 'nomaster');
    return () => ip('link', 'set', this.#name(host), 'master', this.#bridge);
  }

  /** Makes a detached host forget its connections, if the kernel can. It would otherwise close them when it is back. */
  forgetConnections(host: string): void {
    ran('netns', 'exec', this.#name(host), 'ss', '--kill', '--tcp');
  }

  /** Delays and drops the packets that go to the host. */
  slow(host: string): () => void {
    if (!SLOW.some((discipline) => tc('replace', this.#name(host), discipline)))
      throw new Error('tc can neither delay nor throttle packets here');
    return () => void tc('del', this.#name(host));
  }

  /** Drops packets where they arrive, so their sender learns nothing. Only within one host does a new connection fail at once. */
  drop(packets: readonly Packets[]): () => void {
    const priority = 1 + (this.#drops++ % (DELIVERY_PRIORITY - 1));
    const change = (verb: 'add' | 'del'): void => {
      for (const host of this.hosts) {
        const rules = packets
          .filter(({ to }) => to === host)
          .map(({ from, to, port = '' }) => {
            const action = from === to ? 'unreachable' : 'blackhole';
            return `rule ${verb} priority ${priority} from ${from} to ${to} ipproto 6 ${port} ${action}`;
          });
        ipIn(this.#name(host), [...new Set(rules)]);
      }
    };
    change('add');
    return () => change('del');
  }

  remove(): void {
    living.delete(this);
    for (const host of this.hosts) {
      ran('link', 'del', this.#name(host));
      ran('netns', 'del', this.#name(host));
    }
    ran('link', 'del', this.#bridge);
  }

  #build(): void {
    ip('link', 'add', this.#bridge, 'address', BRIDGE_MAC, 'type', 'bridge');
    ip('addr', 'add', `${this.clientAddress}/24`, 'dev', this.#bridge);
    ip('link', 'set', this.#bridge, 'up');
    for (const host of this.hosts) {
      const name = this.#name(host);
      ip('netns', 'add', name);
      ip('link', 'add', name, 'type', 'veth', 'peer', 'name', DEVICE, 'netns', name);
      ip('link', 'set', name, 'master', this.#bridge, 'up');
      ipIn(name, [
        'link set lo up',
        `addr add ${host}/24 dev ${DEVICE}`,
        `link set ${DEVICE} up`,
        `rule add priority ${DELIVERY_PRIORITY} lookup local`,
        'rule del priority 0',
      ]);
    }
  }

  /** The name of a host's namespace, and of the bridge's end of its link. */
  #name(host: string): string {
    const index = this.hosts.indexOf(host);
    if (index < 0) throw new Error(`There is no host ${host}`);
    return `${this.#id}-${index}`;
  }
}

/** Finds a /24 network that no local interface uses. */
function freePrefix(): string {
  const taken = Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address));
  for (let tries = 0; tries < 100; tries++) {
    const prefix = `10.${randomInt(64, 192)}.${randomInt(256)}`;
    if (!taken.some((address) => address.startsWith(`${prefix}.`))) return prefix;
  }
  throw new Error('no free private network');
}

/** Removes the namespaces and bridges that killed runs left behind. */
function sweep(): void {
  const { stdout } = spawnSync('ip', ['netns', 'list'], { encoding: 'utf8' });
  for (const [space, pid] of stdout.matchAll(/^pq(\d+)[a-z]-\S+/gm)) {
    if (!existsSync(`/proc/${pid}`)) ran('netns', 'del', space);
  }
  for (const name of Object.keys(networkInterfaces())) {
    const pid = /^pq(\d+)[a-z]c$/.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) ran('link', 'del', name);
  }
}
