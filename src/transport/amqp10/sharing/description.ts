/** What the choice between dialects looks at. Every process loads this file through the descriptors, so it imports nothing. */

/** The two protocol headers of AMQP 1.0, with and without SASL. */
export const PROTOCOL_HEADERS: readonly string[] = ['AMQP\x03\x01\x00\x00', 'AMQP\x00\x01\x00\x00'];

/** The broker's end of a link, or the `to` of a message on a link without a target. */
export interface NodeName {
  /** Empty for a dynamic node. */
  readonly address: string;
  readonly isDynamic: boolean;
  readonly capabilities: readonly string[];
}

/** A connector's dialect of AMQP 1.0, on a port that it shares with other dialects. */
export interface DialectDescription {
  /** As the setting for the default dialect names it. */
  readonly name: string;
  /** For each listener whose port it shares, the name that `Connector.admit` gets with a connection. */
  readonly listeners: Readonly<Record<string, string>>;
  /** Whether a node is written in this dialect's way. */
  claims(node: NodeName): boolean;
  /** Whether the `hostname` of an `open` is written in this dialect's way. */
  claimsHostname?(hostname: string): boolean;
  /**
   * For a dialect whose clients present their credentials on a link. That link, that SASL mechanism or the client's name gives it the whole connection.
   * Without a login, a client reaches only this dialect.
   */
  readonly tokens?: {
    readonly mechanism: string;
    isNode(address: string): boolean;
    /** Whether the `user-agent` of an `open` names a client of this dialect that logs in with a password instead. */
    isClient(userAgent: string): boolean;
    /** Whether it has keys of its own, which a client may also send as its password. */
    readonly hasKeys: boolean;
  };
  /** What every client of the port is told in `open`, because this dialect's clients read it before they name an address. */
  readonly greeting?: Greeting;
}

export interface Greeting {
  readonly capabilities: readonly string[];
  readonly properties: Readonly<Record<string, string>>;
}
