import type { ChannelName } from '../channel-name.js';

/**
 * Selects a partition: the one that stores a channel, or `home`, the controller partition. A channel is named as clients name it, so
 * it may be an alias or a message group. A channel that does not exist selects the controller.
 */
export type RoutingTarget = 'home' | { readonly queue: ChannelName } | { readonly log: ChannelName };
export type Site = RoutingTarget;

/** Chunks both ways between two nodes, each direction with credit of its own. */
export interface NodeStream {
  /** Resolves when the peer has credit for it. A chunk keeps its borders, and is at most 16 MiB. */
  write(chunk: Uint8Array): Promise<void>;
  /** Undefined: the peer has ended. Rejects when the stream broke. */
  read(): Promise<Uint8Array | undefined>;
  end(): void;
  /** Ends both directions at once: the peer's `read` and `write` reject. What was written and is under way may be lost. */
  abort(): void;
}

/** What a connector does for its like on other nodes. Called while the site that the caller named is here. */
export interface SiteHandlers {
  /** `signal` fires when the caller gave up or is gone. A BrokerError reaches the caller with its kind and text. */
  call?(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** Resolves when it is done with the stream. */
  stream?(stream: NodeStream): Promise<void>;
}

/**
 * Where things are, for a connector that runs on every node. The broker reaches every channel from every node; this is for what a
 * connector keeps in memory beside a channel, and for the broker's reads that only the owner can answer.
 */
export interface Placement {
  /** Whether this node serves the site now. While it does, all of `Broker` works on it as on one machine. */
  isHere(site: Site): boolean;
  /**
   * Whether this node is the site's owner, also for the moments in which it cannot serve it. What is kept in memory for a site is
   * dropped when this turns false.
   */
  owns(site: Site): boolean;
  /** Called after `isHere` or `owns` may have changed for any site. Returns the un-watch. */
  watch(seen: () => void): () => void;
  /**
   * Undefined, mostly: registry, aliases and names on this node hold every change that was confirmed anywhere. Else resolves when they
   * do again, or rejects with `unavailable`. To be asked before a request is answered from them.
   */
  current(): Promise<void> | undefined;
  /** Returns how to stop serving. */
  serve(service: string, handlers: SiteHandlers): () => void;
  /**
   * Has the node that serves the site answer; `here` when that is this one. Waits a few seconds for an owner, then rejects with
   * `unavailable`. So it does when the way broke: then the call may have been made.
   */
  call(service: string, site: Site, body: Uint8Array, signal?: AbortSignal): Promise<Uint8Array | 'here'>;
  /** The same for a stream. It stays open when the site moves on: its server has to end it. */
  open(service: string, site: Site): Promise<NodeStream | 'here'>;
}
