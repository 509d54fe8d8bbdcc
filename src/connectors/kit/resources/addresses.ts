/** What one of a protocol's own addresses stands for, such as an ARN, a destination or a topic filter. Its channels need not exist. */
export interface ChannelAddress {
  /** A channel name, in which `*` stands for any text. */
  readonly channel: string;
  /** Present if only some of the names that `channel` matches are meant. */
  readonly filter?: { readonly matches: (channel: string) => boolean; readonly sample: string };
  /** Present if only some of the channel's messages are meant. */
  readonly part?: {
    readonly property: string;
    /** Its values select the message too. */
    readonly attribute?: string;
    readonly matches: (value: string) => boolean;
  };
  /** The channel exists for clients even while the broker stores nothing about it. */
  readonly isBuiltIn?: boolean;
}

/** Returns undefined for a text that is not an address of its protocol. It never throws. */
export type AddressReader = (text: string) => ChannelAddress | undefined;
