import { LinkedMap } from '../../../base/linked-map.ts';
import { unlessLost } from '../../../base/unless-lost.ts';
import type { DeliveredContent, ReplyConsumer } from '../topology/direct-replies.ts';
import { DirectReplies, isReplyName, REPLY_QUEUE } from '../topology/direct-replies.ts';
import { AMQP_LIMITS } from '../config.ts';
import { resourceKey } from '../topology/records.ts';
import type { Vhost } from '../topology/vhost.ts';
import { CLUSTER_LIMITS } from './limits.ts';
import type { NodeList } from './node-list.ts';
import { NODE_CALLS, type Reply } from './calls.ts';
import type { SessionServices } from '../channel/host.ts';

type Parts = Pick<SessionServices, 'clock' | 'events' | 'topology'>;

interface Outgoing {
  readonly replies: Reply[];
  bytes: number;
}

/** Carries direct replies to the requester's node, whose id ends the reply's name. As on one node, they arrive in order and at most once. */
export class RemoteReplies extends DirectReplies {
  readonly #nodes: NodeList;
  readonly #parts: Parts;
  /** The replies that wait, for each node that has a call under way. */
  readonly #outgoing = new Map<string, Outgoing>();
  readonly #absent = new LinkedMap<string, true>();

  constructor(nodes: NodeList, parts: Parts) {
    super();
    this.#nodes = nodes;
    this.#parts = parts;
  }

  override nameOf(secret: Uint8Array): string {
    return `${super.nameOf(secret)}.${this.#nodes.self}`;
  }

  /** Delivers another node's replies, and returns the requesters that are gone. */
  answer(replies: readonly Reply[]): readonly string[] {
    return replies.filter((one) => !this.#take(one)).map(keyOf);
  }

  /** A requester on another node counts as present until that node has said otherwise. */
  override find(vhost: Vhost, name: string): ReplyConsumer | undefined {
    const node = this.#nodeOf(name);
    if (node === undefined) return super.find(vhost, name);
    const place = { vhost: vhost.name, name };
    if (this.#absent.get(keyOf(place)) === true) return undefined;
    return { name, vhost, tag: '', deliver: (content) => this.#send(node, place, content) };
  }

  override verify(vhost: Vhost, name: string): Promise<void> | undefined {
    const node = this.#nodeOf(name);
    return node === undefined ? undefined : this.#call(node, [{ vhost: vhost.name, name }]);
  }

  #nodeOf(name: string): string | undefined {
    if (!isReplyName(name)) return undefined;
    const node = name.slice(name.lastIndexOf('.') + 1);
    return node !== this.#nodes.self && this.#nodes.listed.includes(node) ? node : undefined;
  }

  #send(node: string, place: Reply, { route, properties, body, sections }: DeliveredContent): boolean {
    const outgoing = this.#outgoing.get(node) ?? { replies: [], bytes: 0 };
    if (outgoing.bytes > AMQP_LIMITS.replyBufferBytes) return false;
    const parts = [route, properties, body, ...(sections ? [sections] : [])].map((bytes) =>
      Buffer.from(bytes).toString('base64'),
    );
    outgoing.replies.push({ ...place, parts });
    for (const part of parts) outgoing.bytes += part.length;
    if (!this.#outgoing.has(node)) void this.#flush(node, outgoing);
    return true;
  }

  async #flush(node: string, outgoing: Outgoing): Promise<void> {
    this.#outgoing.set(node, outgoing);
    while (outgoing.replies.length > 0) {
      outgoing.bytes = 0;
      await this.#call(node, outgoing.replies.splice(0));
    }
    this.#outgoing.delete(node);
  }

  async #call(node: string, replies: readonly Reply[]): Promise<void> {
    const ask = (some: readonly Reply[]): Promise<readonly string[] | undefined> =>
      NODE_CALLS.ask(this.#nodes.peers, node, ['replies', some]);
    const absent = await unlessLost(this.#nodes.peers.clock, ask(replies), () => ask([])).catch(
      () => undefined,
    );
    if (absent === undefined)
      for (const reply of replies)
        this.#drop(reply, 'inactive-subscriber', 'is on a node that does not answer');
    for (const key of absent ?? []) this.#absent.set(key, true);
    this.#absent.trim(CLUSTER_LIMITS.absentRequesters);
  }

  /** Returns whether the requester is there. */
  #take(reply: Reply): boolean {
    const vhost = this.#parts.topology.vhosts.known(reply.vhost);
    const requester = vhost && super.find(vhost, reply.name);
    const [route, properties, body, sections] = reply.parts?.map((text) => Buffer.from(text, 'base64')) ?? [];
    if (requester === undefined) this.#drop(reply, 'inactive-subscriber', 'has left');
    else if (route && properties && body && !requester.deliver({ route, properties, body, sections }))
      this.#drop(reply, 'slow-subscriber', 'does not read');
    return requester !== undefined;
  }

  #drop({ vhost, parts }: Reply, reason: 'inactive-subscriber' | 'slow-subscriber', why: string): void {
    const { clock, events, topology } = this.#parts;
    if (parts === undefined) return;
    events.drop(reason, () => ({
      at: clock.now(),
      resource: topology.mapping.ruleChannel(vhost, REPLY_QUEUE),
      messageId: '',
      reason: `the requester of this direct reply ${why}`,
    }));
  }
}

function keyOf({ vhost, name }: Reply): string {
  return resourceKey(vhost, name);
}
