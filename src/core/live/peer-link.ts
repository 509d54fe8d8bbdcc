import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';
import type { LivePeers } from '../ports/live-peers.ts';
import type { Interest } from './interest.ts';
import { LIVE_LIMITS } from './limits.ts';
import {
  decodePeerMessage,
  encodePeerMessage,
  type Forwarded,
  type InterestCount,
  type Interests,
  type PeerMessage,
} from './peer-messages.ts';
import type { Requests } from './requests.ts';
import type { LiveRouter, RouterLink } from './router.ts';
import type { LiveActivity, LiveKind, LiveMessage, LiveReply } from './types.ts';

/** Another cluster member. The entry exists while that node is in the member list. */
interface Peer {
  readonly name: string;
  /** The last version of its interests that was received. Undefined if it has sent none: it may not serve live traffic. */
  receivedVersion: number | undefined;
  /** Set when the peer may have missed an update. When the timer fires, the peer is sent the full list of interests. */
  resync: Timer | undefined;
  resyncMs: number;
  /** The last interest update sent to the peer, until that send ends. */
  sending: Promise<void> | undefined;
  /** The callbacks that wait for the peer's channel stats, by survey id. */
  readonly surveys: Map<number, (activities: readonly LiveActivity[]) => void>;
}

/**
 * Carries live traffic between nodes. Each node sends its interests (subscriber counts by pattern and group) to the
 * others: the full list to a new member, and then each change. Two nodes do not see each other join at the same moment,
 * and one may drop the other without the other noticing. So a node that sends its full list unasked also requests the
 * peer's full list. It does the same when either side may have missed a change. A message is forwarded only to nodes
 * that have subscribers for it, and to one node for each group.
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
    this.#requests.forward = (member, replyTo, reply) => this.#sendReply(member, replyTo, reply);
    this.#peers.attach({
      joined: (member) => this.#join(member),
      left: (member) => this.#leave(member),
      message: (from, bytes) => this.#onMessage(from, bytes),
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
    const peerMessage = encodePeerMessage({
      type: 'interests',
      isFullList: false,
      requestsFullList: false,
      version,
      counts,
    });
    for (const peer of this.#members.values())
      if (peer.resync === undefined) this.#sendInterests(peer, peerMessage);
  }

  forward(member: string, forwarded: Forwarded): void {
    this.#send(member, { type: 'message', ...forwarded });
  }

  forget(kind: LiveKind, channel: string): void {
    for (const { name } of this.#activePeers()) this.#send(name, { type: 'forget', kind, channel });
  }

  /** See `LiveTraffic.announced`. */
  announced(): Promise<void> | undefined {
    const inFlight = this.#activePeers().flatMap(({ sending }) => sending ?? []);
    if (inFlight.length === 0) return undefined;
    return within(this.#clock, LIVE_LIMITS.peerWaitMs, Promise.all(inFlight));
  }

  /** Asks every other node for the stats of its channels of one kind. A node that does not answer yields an empty list. */
  survey(kind: LiveKind): Promise<readonly (readonly LiveActivity[])[]> {
    const id = ++this.#lastSurvey;
    const request = encodePeerMessage({ type: 'survey', id, kind });
    const ask = ({ name, surveys }: Peer): Promise<readonly LiveActivity[]> =>
      new Promise((resolve) => {
        const done = (activities: readonly LiveActivity[]): void => {
          timer.cancel();
          surveys.delete(id);
          resolve(activities);
        };
        const timer = this.#clock.after(LIVE_LIMITS.peerWaitMs, () => done([]));
        surveys.set(id, done);
        this.#peers.send(name, request).catch(() => done([]));
      });
    return Promise.all(this.#activePeers().map(ask));
  }

  #activePeers(): readonly Peer[] {
    return [...this.#members.values()].filter(({ receivedVersion }) => receivedVersion !== undefined);
  }

  #join(name: string): void {
    if (this.#isClosed || this.#members.has(name)) return;
    const peer: Peer = {
      name,
      receivedVersion: undefined,
      resync: undefined,
      resyncMs: LIVE_LIMITS.resyncMs,
      sending: undefined,
      surveys: new Map(),
    };
    this.#members.set(name, peer);
    this.#sendFullList(peer, true);
  }

  #leave(name: string): void {
    const peer = this.#members.get(name);
    if (peer === undefined) return;
    this.#members.delete(name);
    peer.resync?.cancel();
    for (const done of [...peer.surveys.values()]) done([]);
    this.#router.forgetPeer(name);
  }

  #sendReply(member: string, replyTo: string, reply: LiveReply): void {
    // The member name comes from a reply address that a client sent, so it may be unknown.
    if (this.#members.has(member)) this.#send(member, { type: 'reply', replyTo, reply });
  }

  /** Sends at most once. A message that does not arrive is lost, like one without subscribers. */
  #send(member: string, peerMessage: PeerMessage): void {
    this.#peers.send(member, encodePeerMessage(peerMessage)).catch((error: unknown) => {
      this.#log.debug('Failed to send a live message to another node', { member, error });
      if (peerMessage.type === 'message')
        this.#router.reports.dropped('delivery-failed', peerMessage.message, {
          reason: `it could not be sent to the node ${member}`,
        });
    });
  }

  #sendFullList(peer: Peer, needsFullList: boolean): void {
    // A pending resync means that a send failed, and that send may have been the request for the peer's list.
    const requestsFullList = needsFullList || peer.resync !== undefined;
    peer.resync?.cancel();
    peer.resync = undefined;
    const counts: InterestCount[] = [];
    for (const { kind, pattern, group, locals } of this.#router.localInterests()) {
      counts.push({ kind, pattern, group, count: locals.length });
    }
    const version = this.#version;
    this.#sendInterests(
      peer,
      encodePeerMessage({ type: 'interests', isFullList: true, requestsFullList, version, counts }),
    );
  }

  #sendInterests(peer: Peer, peerMessage: Uint8Array): void {
    const onSent = (hasArrived: boolean): void => {
      if (peer.sending === sending) peer.sending = undefined;
      if (hasArrived) peer.resyncMs = LIVE_LIMITS.resyncMs;
      else this.#resyncLater(peer);
    };
    const sending = this.#peers.send(peer.name, peerMessage).then(
      () => onSent(true),
      () => onSent(false),
    );
    peer.sending = sending;
  }

  /**
   * Sends the full list again after a delay. The delay doubles each time, because a member may never serve live traffic. A
   * member that starts to serve it requests the list itself.
   */
  #resyncLater(peer: Peer): void {
    if (this.#members.get(peer.name) !== peer || peer.resync !== undefined) return;
    peer.resync = this.#clock.after(peer.resyncMs, () => this.#sendFullList(peer, true));
    peer.resyncMs = Math.min(2 * peer.resyncMs, LIVE_LIMITS.resyncMsMax);
  }

  #onMessage(from: string, bytes: Uint8Array): void {
    let peerMessage: PeerMessage;
    try {
      peerMessage = decodePeerMessage(bytes);
    } catch (error) {
      this.#log.warn('Ignored a malformed live message from another node', { member: from, error });
      return;
    }
    switch (peerMessage.type) {
      case 'interests':
        this.#onInterests(from, peerMessage);
        return;
      case 'message': {
        const { message } = peerMessage;
        // Clocks differ between nodes, so a request's timeout restarts on this node's clock.
        const arrived = 'replyTo' in message ? { ...message, sentAt: this.#clock.now() } : message;
        this.#router.arrive({ ...peerMessage, message: arrived });
        return;
      }
      case 'reply':
        this.#requests.reply(peerMessage.replyTo, peerMessage.reply);
        return;
      case 'survey':
        this.#send(from, {
          type: 'activities',
          id: peerMessage.id,
          activities: this.#router.activities.list(peerMessage.kind),
        });
        return;
      case 'activities':
        this.#members.get(from)?.surveys.get(peerMessage.id)?.(peerMessage.activities);
        return;
      case 'forget':
        this.#router.activities.forget(peerMessage.kind, peerMessage.channel);
    }
  }

  #onInterests(from: string, { isFullList, requestsFullList, version, counts }: Interests): void {
    const peer = this.#members.get(from);
    // An unknown sender is ignored. Its full list is requested when it appears in the member list.
    if (peer === undefined) return;
    // An update whose send timed out may still arrive, after the full list that replaced it.
    const isInOrder = isFullList
      ? version >= (peer.receivedVersion ?? 0)
      : version - 1 === peer.receivedVersion;
    peer.receivedVersion = version;
    if (isFullList) this.#router.forgetPeer(from);
    for (const count of counts) this.#router.setPeer(from, count.kind, count);
    if (requestsFullList || !isInOrder) this.#sendFullList(peer, !isInOrder);
  }
}
