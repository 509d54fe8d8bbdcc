import { connect, type Socket } from 'node:net';
import { generate, parser, type Packet } from 'mqtt-packet';

/** A connection that sends and receives MQTT packets. Its codec is `mqtt-packet`, which the broker does not use. */
export abstract class MqttSocket {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  readonly version: number;

  constructor(port: number, version: number, host = '127.0.0.1') {
    const reader = parser({ protocolVersion: version });
    let packets: Packet[] = [];
    this.version = version;
    this.socket = connect({ port, host, noDelay: true }).on('error', () => undefined);
    this.closed = new Promise((resolve) => this.socket.once('close', resolve));
    reader.on('packet', (packet) => packets.push(packet));
    this.socket.on('data', (chunk: Buffer) => {
      packets = [];
      reader.parse(chunk);
      this.onPackets(packets);
    });
  }

  /** Gets the packets that one read has completed. */
  protected abstract onPackets(packets: readonly Packet[]): void;

  send(...packets: readonly (Packet | Buffer)[]): void {
    const options = { protocolVersion: this.version };
    this.socket.write(
      Buffer.concat(packets.map((one) => (Buffer.isBuffer(one) ? one : generate(one, options)))),
    );
  }
}
