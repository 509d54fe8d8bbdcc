/** Identifies a call from a node to a partition, so that the call takes effect once however often it is made. See docs/adr/0090. */
export interface CallNumber {
  /** Unique to one run of the calling node. */
  readonly session: string;
  readonly number: number;
  /** The calling node will not repeat any call whose number is below this. */
  readonly floor: number;
}

export interface Numbered {
  /** Only the cluster sets it. */
  readonly call?: CallNumber | undefined;
}
