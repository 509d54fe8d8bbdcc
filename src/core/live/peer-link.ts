import type { Clock, Timer } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { within } from '../../base/within.js';
import type { LivePeers } from '../ports/live-peers.js';
import type { Interest } from './interest.js';
import { LIVE_LIMITS } from './limits.js';
import {
  decodePeerMessage,
  encodePeerMessage,
  type Forwarded,
  type InterestCount,
  type Interests,
  type PeerMessage,
} from './peer-messages.js';
import type { Requests } from './requests.js';
import type { LiveRouter, RouterLink } from './router.js';
import type { LiveActivity, LiveKind, LiveMessage, LiveReply } from './types.js';

/** Another member, for as long as it is in the list. */
interface Peer {
  readonly name: string;
  /** The version of its interests that is known here. Undefined: it has told none, and may not take part in live traffic at all. */
  heard: number | undefined;
  /** It may have missed something, and is told all when this fires. */
  resync: Timer | undefined;
  resyncMs: number;
  /** What it was told last, while that is on its way. */
  telling: Promise<void> | undefined;
  /** Who waits for what its channels did, by the number of the survey. */
  readonly surveys: Map<number, (activities: readonly LiveActivity[]) => void>;
}

/**
 * Live traffic between nodes. Each node tells the others what is listened to at it: all of it to a new member, then each change. Two
 * nodes do not see each other come at the same moment, and one may forget the other without that one knowing: so who tells all of its
 * own accord asks for all in return. So it does when its member may have missed a change, or when it has missed one itself. Messages go
 * only to nodes that want them, and to one node for each group.
 */
export class PeerLink implements RouterLink {
  readonly #peers: LivePeers;
  readonly #router: LiveRouter;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #members = new Map<string, Peer>();
  #version = 0;
  #lastSurvey = 0;
  #isClosed = false;

  constructor(parts: { peers: LivePeers; router: LiveRouter; requests: Requests; clock: Clock; log: Log }) {
    this.#peers = parts.peers;
    this.#router = parts.router;
    this.#requests = parts.requests;
    this.#clock = parts.clock;
    this.#log = parts.log;
  }

  start(): void {
    this.#router.link = this;
    this.#requests.forward = (member, replyTo, reply) => this.#answer(member, replyTo, reply);
    this.#peers.attach({
      joined: (member) => this.#join(member),
      left: (member) => this.#leave(member),
      message: (from, bytes) => this.#hear(from, bytes),
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const member of [...this.#members.keys()]) this.#leave(member);
  }

  changed({ kind, pattern, group, locals }: Interest<LiveMessage>): void {
    if (this.#members.size === 0) return;
    const counts = [{ kind, pattern, group, count: locals.length }];
    const version = ++this.#version;
    const told = encodePeerMessage({ type: 'interests', isAll: false, asks: false, version, counts });
    for (const peer of this.#members.values()) if (peer.resync === undefined) this.#tell(peer, told);
  }

  forward(member: string, forwarded: Forwarded): void {
    this.#send(member, { type: 'message', ...forwarded });
  }

  forget(kind: LiveKind, channel: string): void {
    for (const { name } of this.#takingPart()) this.#send(name, { type: 'forget', kind, channel });
  }

  /** See `LiveTraffic.announced`. */
  announced(): Promise<void> | undefined {
    const underWay = this.#takingPart().flatMap(({ telling }) => telling ?? []);
    if (underWay.length === 0) return undefined;
    return within(this.#clock, LIVE_LIMITS.peerWaitMs, Promise.all(underWay));
  }

  /** What the channels of a kind did at each other node; nothing of one that does not answer. */
  survey(kind: LiveKind): Promise<readonly (readonly LiveActivity[])[]> {
    const id = ++this.#lastSurvey;
    const asking = encodePeerMessage({ type: 'survey', id, kind });
    const ask = ({ name, surveys }: Peer): Promise<readonly LiveActivity[]> =>
      new Promise((resolve) => {
        const done = (activities: readonly LiveActivity[]): void => {
          timer.cancel();
          surveys.delete(id);
          resolve(activities);
        };
        const timer = this.#clock.after(LIVE_LIMITS.peerWaitMs, () => done([]));
        surveys.set(id, done);
        this.#peers.send(name, asking).catch(() => done([]));
      });
    return Promise.all(this.#takingPart().map(ask));
  }

  #takingPart(): readonly Peer[] {
    return [...this.#members.values()].filter(({ heard }) => heard !== undefined);
  }

  #join(name: string): void {
    if (this.#isClosed || this.#members.has(name)) return;
    const peer: Peer = {
      name,
      heard: undefined,
      resync: undefined,
      resyncMs: LIVE_LIMITS.resyncMs,
      telling: undefined,
      surveys: new Map(),
    };
    this.#members.set(name, peer);
    this.#tellAll(peer, true);
  }

  #leave(name: string): void {
    const peer = this.#members.get(name);
    if (peer === undefined) return;
    this.#members.delete(name);
    peer.resync?.cancel();
    for (const done of [...peer.surveys.values()]) done([]);
    this.#router.forgetPeer(name);
  }

  #answer(member: string, replyTo: string, reply: LiveReply): void {
    // An address is what a client sent: it may name anything.
    if (this.#members.has(member)) this.#send(member, { type: 'reply', replyTo, reply });
  }

  /** At most once: what does not arrive is lost, like a message nobody listens to. */
  #send(member: string, told: PeerMessage): void {
    this.#peers.send(member, encodePeerMessage(told)).catch((error: unknown) => {
      this.#log.debug('Failed to send a live message to another node', { member, error });
    });
  }

  #tellAll(peer: Peer, wantsAll: boolean): void {
    // What was lost may have been the question.
    const asks = wantsAll || peer.resync !== undefined;
    peer.resync?.cancel();
    peer.resync = undefined;
    const counts: InterestCount[] = [];
    for (const { kind, pattern, group, locals } of this.#router.localInterests()) {
      counts.push({ kind, pattern, group, count: locals.length });
    }
    const version = this.#version;
    this.#tell(peer, encodePeerMessage({ type: 'interests', isAll: true, asks, version, counts }));
  }

  #tell(peer: Peer, told: Uint8Array): void {
    const over = (hasArrived: boolean): void => {
      if (peer.telling === telling) peer.telling = undefined;
      if (hasArrived) peer.resyncMs = LIVE_LIMITS.resyncMs;
      else this.#resyncLater(peer);
    };
    const telling = this.#peers.send(peer.name, told).then(
      () => over(true),
      () => over(false),
    );
    peer.telling = telling;
  }

  /** Ever more seldom: a member may never serve live traffic, and one that begins to asks by itself. */
  #resyncLater(peer: Peer): void {
    if (this.#members.get(peer.name) !== peer || peer.resync !== undefined) return;
    peer.resync = this.#clock.after(peer.resyncMs, () => this.#tellAll(peer, true));
    peer.resyncMs = Math.min(2 * peer.resyncMs, LIVE_LIMITS.resyncMsMax);
  }

  #hear(from: string, bytes: Uint8Array): void {
    let told: PeerMessage;
    try {
      told = decodePeerMessage(bytes);
    } catch (error) {
      this.#log.warn('Ignored a malformed live message from another node', { member: from, error });
      return;
    }
    switch (told.type) {
      case 'interests':
        this.#hearInterests(from, told);
        return;
      case 'message': {
        const { message } = told;
        // Its time runs by our clock here.
        const arrived = 'replyTo' in message ? { ...message, sentAt: this.#clock.now() } : message;
        this.#router.arrive({ ...told, message: arrived });
        return;
      }
      case 'reply':
        this.#requests.reply(told.replyTo, told.reply);
        return;
      case 'survey':
        this.#send(from, {
          type: 'activities',
          id: told.id,
          activities: this.#router.activities.list(told.kind),
        });
        return;
      case 'activities':
        this.#members.get(from)?.surveys.get(told.id)?.(told.activities);
        return;
      case 'forget':
        this.#router.activities.forget(told.kind, told.channel);
    }
  }

  #hearInterests(from: string, { isAll, asks, version, counts }: Interests): void {
    const peer = this.#members.get(from);
    // It is asked for all when it is seen to be a member.
    if (peer === undefined) return;
    // What its sender gave up for lost may still come, behind what was told instead.
    const isInOrder = isAll ? version >= (peer.heard ?? 0) : version - 1 === peer.heard;
    peer.heard = version;
    if (isAll) this.#router.forgetPeer(from);
    for (const count of counts) this.#router.setPeer(from, count.kind, count);
    if (asks || !isInOrder) this.#tellAll(peer, !isInOrder);
  }
}
