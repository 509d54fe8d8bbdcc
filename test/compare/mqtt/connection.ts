import type { Packet } from 'mqtt-packet';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { MqttSocket } from '../../support/protocol-helpers/mqtt-socket.ts';

/** A server that takes longer has stalled. */
const ANSWER_MS_MAX = 20_000;
const PINGREQ = Buffer.of(0xc0, 0);
export const FIRST_FAILURE = 0x80;

/** Whether the server must answer a packet. */
function isAnswered(packet: Packet): boolean {
  if (packet.cmd === 'publish') return packet.qos > 0;
  if (packet.cmd === 'pubrec') return (packet.reasonCode ?? 0) < FIRST_FAILURE;
  return ['connect', 'subscribe', 'unsubscribe', 'pubrel'].includes(packet.cmd);
}

/** A connection that knows when the server has dealt with all that it was sent. */
export class Connection extends MqttSocket {
  /** Whether it has sent something since its last ping. */
  isDirty = false;
  /** Whether the client has begun to close it. */
  isLeaving = false;
  readonly #onPacket: (packet: Packet) => void;
  #outgoing: Packet[] | undefined;
  #unanswered = 0;
  /** For each unanswered ping and the next one, who wants to hear that the server has read the packets before it. */
  readonly #readers: (() => void)[][] = [[]];
  #wake: (() => void) | undefined;

  constructor(endpoint: Endpoint, version: number, onPacket: (packet: Packet) => void) {
    super(endpoint.port('mqtt'), version, endpoint.host);
    this.#onPacket = onPacket;
    this.socket.on('close', () => this.#wake?.());
  }

  /** The answers to the packets of one read go out together, after the last of them. */
  request(...packets: readonly Packet[]): void {
    if (this.isLeaving || packets.length === 0) return;
    this.isDirty = true;
    this.#unanswered += packets.filter(isAnswered).length;
    if (this.#outgoing) this.#outgoing.push(...packets);
    else this.send(...packets);
  }

  /** Resolves when everything is answered, with false if the server has stalled. */
  async answered(): Promise<boolean> {
    if (this.#unanswered <= 0 || this.socket.closed) return true;
    let timer: NodeJS.Timeout | undefined;
    const isInTime = await new Promise<boolean>((resolve) => {
      this.#wake = () => resolve(true);
      timer = setTimeout(resolve, ANSWER_MS_MAX, false);
    });
    clearTimeout(timer);
    if (!isInTime) this.#unanswered = 0;
    return isInTime;
  }

  /** Calls back when a ping has shown that the server has read all that was sent so far. */
  whenRead(callback: () => void): void {
    this.#readers.at(-1)!.push(callback);
  }

  /** Like `answered`, and the server has then also read the packets that have no answer. */
  ping(): Promise<boolean> {
    this.isDirty = false;
    this.#unanswered++;
    this.#readers.push([]);
    this.send(PINGREQ);
    return this.answered();
  }

  /** Resolves when the server has closed its side too, with false if it has stalled. */
  leave(...last: readonly Packet[]): Promise<boolean> {
    this.request(...last);
    this.isLeaving = true;
    if (last.at(-1)?.cmd !== 'disconnect') this.socket.end();
    return this.ended();
  }

  /** Resolves when the server has closed it, with false if it does not. */
  ended(): Promise<boolean> {
    this.#unanswered = Infinity;
    return this.answered();
  }

  protected onPackets(packets: readonly Packet[]): void {
    const outgoing: Packet[] = (this.#outgoing = []);
    for (const packet of packets) {
      if (packet.cmd !== 'publish' && packet.cmd !== 'pubrel') this.#unanswered--;
      if (packet.cmd === 'pingresp') for (const callback of this.#readers.shift()!) callback();
      this.#onPacket(packet);
    }
    this.#outgoing = undefined;
    if (outgoing.length > 0) this.send(...outgoing);
    if (this.#unanswered <= 0) this.#wake?.();
  }

  /** A PUBREL answers a PUBREC, unless the server sends it again after a reconnection. The receiver knows which. */
  countPubrel(): void {
    this.#unanswered--;
  }
}
