import type { AccessPolicy } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import type { AmqpConfig } from '../config.ts';
import type { ClientCapabilities } from '../channel/host.ts';
import type { Vhost } from '../topology/vhost.ts';
import { type FieldTable, type FieldValue, stringField } from '../wire/field-table.ts';
import type { FrameWriter } from '../wire/frame-writer.ts';
import { FRAME_MIN_SIZE } from '../wire/frames.ts';
import type { Method, MethodArgs } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import { mechanismsFor, readCredentials, refusedLogin } from './sasl.ts';
import { UNKNOWN_HOST, type Origin } from '../../../core/access/resource.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { AMQP_POINTS } from '../strict-points.ts';

export interface HandshakeContext {
  readonly config: AmqpConfig;
  readonly strict: StrictMode;
  /** Version of this product. */
  readonly version: string;
  readonly access: AccessPolicy;
  /** The name in the peer's verified TLS certificate. */
  readonly certificateName: string | undefined;
  readonly origin: Origin;
  readonly writer: FrameWriter;
  /** Lets the user open a virtual host, or throws 530. */
  readonly admit: (identity: Identity, vhost: string) => Vhost;
  /** The peer may use frames of this size from now on. */
  readonly onTuned: (frameMax: number, heartbeatSeconds: number) => void;
  /** Called when an asynchronous login has finished. `failure` is undefined if it succeeded. */
  readonly onLoginEnded: (failure: unknown) => void;
}

/** The smallest `frame_max` that RabbitMQ accepts since 4.1. The protocol allows 4096, which older clients ask for. */
const RABBITMQ_4_FRAME_MIN_SIZE = 8192;

/** The result of a completed handshake. */
export interface HandshakeResult {
  readonly vhost: Vhost;
  readonly identity: Identity;
  readonly capabilities: ClientCapabilities;
  readonly clientProperties: FieldTable;
  /** The password or token of the login. Undefined for EXTERNAL. */
  readonly secret: string | undefined;
  readonly mechanism: string;
  readonly channelMax: number;
}

/**
 * The exchange of methods from connection.start to connection.open. A method out of sequence is
 * refused with 504.
 */
export class Handshake {
  readonly #context: HandshakeContext;
  #expected: 'connection.start-ok' | 'connection.tune-ok' | 'connection.open' | 'nothing' = 'nothing';
  /** The client has sent its credentials, and waits for connection.tune. */
  #owesTune = false;
  #identity: Identity = { user: '', principal: '', tags: [], origin: UNKNOWN_HOST };
  #clientProperties: FieldTable = new Map();
  #mechanism = '';
  #secret: string | undefined;
  #capabilities: ClientCapabilities = {
    consumerCancelNotify: false,
    connectionBlocked: false,
    authenticationFailureClose: false,
  };
  #channelMax = 0;

  constructor(context: HandshakeContext) {
    this.#context = context;
  }

  get capabilities(): ClientCapabilities {
    return this.#capabilities;
  }

  begin(): void {
    this.#expected = 'connection.start-ok';
    this.#context.writer.method(0, 'connection.start', {
      versionMajor: 0,
      versionMinor: 9,
      serverProperties: this.#serverProperties(),
      mechanisms: Buffer.from(mechanismsFor(this.#context.certificateName)),
      locales: Buffer.from('en_US'),
    });
  }

  /**
   * Call it before an outage ends the connection. RabbitMQ's Java client takes any end between connection.start-ok and connection.tune
   * for a wrong password, and Spring AMQP then stops for good. Returns whether it has written anything.
   */
  abandon(): boolean {
    const owesTune = this.#owesTune;
    if (owesTune) this.#tune();
    this.#expected = 'nothing';
    return owesTune;
  }

  /** Handles the client's next method, and returns the session after the last one. */
  step(method: Method): HandshakeResult | undefined {
    if (method.name !== this.#expected) {
      throw new ReplyError(504, `unexpected method ${method.name} during the handshake`);
    }
    switch (method.name) {
      case 'connection.start-ok':
        this.#onStartOk(method.args);
        return undefined;
      case 'connection.tune-ok':
        this.#onTuneOk(method.args);
        return undefined;
      case 'connection.open':
        return this.#onOpen(method.args);
      default:
        return undefined;
    }
  }

  #onStartOk(args: MethodArgs<'connection.start-ok'>): void {
    this.#capabilities = capabilitiesOf(args.clientProperties);
    this.#clientProperties = args.clientProperties;
    this.#mechanism = args.mechanism;
    const { access, certificateName, onLoginEnded } = this.#context;
    const credentials = readCredentials(args.mechanism, args.response, certificateName);
    this.#secret = credentials.mechanism === 'EXTERNAL' ? undefined : credentials.password;
    const login = access.login(credentials, this.#context.origin);
    if (!(login instanceof Promise)) {
      this.#onLogin(login);
      return;
    }
    this.#expected = 'nothing';
    this.#owesTune = true;
    login
      .then((identity) => {
        if (this.#owesTune) this.#onLogin(identity);
      })
      .then(
        () => onLoginEnded(undefined),
        (caught: unknown) => onLoginEnded(caught),
      );
  }

  #onLogin(identity: Identity | undefined): void {
    if (identity === undefined) throw refusedLogin(this.#mechanism);
    this.#identity = identity;
    this.#tune();
    this.#expected = 'connection.tune-ok';
  }

  #tune(): void {
    this.#owesTune = false;
    const { config, writer } = this.#context;
    const { channelMax, maxFrameSize, heartbeatSeconds } = config;
    writer.method(0, 'connection.tune', { channelMax, frameMax: maxFrameSize, heartbeat: heartbeatSeconds });
  }

  #onTuneOk(args: MethodArgs<'connection.tune-ok'>): void {
    const { channelMax, maxFrameSize, rabbitmq4Strict } = this.#context.config;
    const label = this.#context.strict.label(AMQP_POINTS['rabbitmq-frame-max']);
    refuseOutside('channel_max', args.channelMax, [1], [channelMax, 'CONNECTORS_AMQP_CHANNEL_MAX']);
    refuseOutside(
      'frame_max',
      args.frameMax,
      rabbitmq4Strict
        ? [RABBITMQ_4_FRAME_MIN_SIZE, 'CONNECTORS_AMQP_RABBITMQ4_STRICT', label]
        : [FRAME_MIN_SIZE],
      [maxFrameSize, 'CONNECTORS_AMQP_MAX_FRAME_SIZE'],
    );
    if (args.frameMax < RABBITMQ_4_FRAME_MIN_SIZE) {
      const client = `the connections of user '${this.#identity.user}'`;
      const problem = `A client asks for a frame_max of ${args.frameMax}, and RabbitMQ 4.1 requires ${RABBITMQ_4_FRAME_MIN_SIZE}.`;
      this.#context.strict.allowed(AMQP_POINTS['rabbitmq-frame-max'], client, problem);
    }
    this.#channelMax = args.channelMax;
    this.#expected = 'connection.open';
    this.#context.onTuned(args.frameMax, args.heartbeat);
  }

  #onOpen(args: MethodArgs<'connection.open'>): HandshakeResult {
    const vhost = this.#context.admit(this.#identity, args.virtualHost);
    this.#context.writer.method(0, 'connection.open-ok', { reserved1: '' });
    return {
      vhost,
      identity: this.#identity,
      capabilities: this.#capabilities,
      clientProperties: this.#clientProperties,
      secret: this.#secret,
      mechanism: this.#mechanism,
      channelMax: this.#channelMax,
    };
  }

  /**
   * Clients such as kombu and Spring choose features by `product` and `version`, so these name the
   * RabbitMQ dialect. `platform` names Polymq.
   */
  #serverProperties(): FieldTable {
    const { config, version } = this.#context;
    const capabilities = config.serverCapabilities.split(',');
    const on: FieldValue = { tag: 't', value: true };
    return new Map<string, FieldValue>([
      ['capabilities', { tag: 'F', value: new Map(capabilities.map((name) => [name, on])) }],
      ['cluster_name', stringField('polymq')],
      ['copyright', stringField('Apache-2.0')],
      ['information', stringField(`AMQP 0-9-1 in the RabbitMQ ${config.serverVersion} dialect`)],
      ['platform', stringField(`Polymq ${version}`)],
      ['product', stringField(config.serverProduct)],
      ['version', stringField(config.serverVersion)],
    ]);
  }
}

function capabilitiesOf(properties: FieldTable): ClientCapabilities {
  const field = properties.get('capabilities');
  const table: FieldTable = field?.tag === 'F' ? field.value : new Map<string, FieldValue>();
  const has = (name: string): boolean => table.get(name)?.value === true;
  return {
    consumerCancelNotify: has('consumer_cancel_notify'),
    connectionBlocked: has('connection.blocked'),
    authenticationFailureClose: has('authentication_failure_close'),
  };
}

/** A limit, and the setting that it comes from. */
type Bound = readonly [limit: number, setting?: string, strictLabel?: string];

function refuseOutside(
  name: string,
  value: number,
  [min, minSetting, label = '']: Bound,
  [max, maxSetting]: Bound,
): void {
  if (value >= min && value <= max) return;
  const how =
    value < min
      ? `lower than the minimum allowed value (${min})${label}`
      : `higher than the maximum allowed value (${max})`;
  throw new ReplyError(530, `negotiated ${name} = ${value} is ${how}`, {
    setting: value < min ? minSetting : maxSetting,
  });
}
