// Transports on a port of their own, for tests that need no connector.
import { GrpcConnections, type GrpcOptions } from '../../../src/transport/grpc/connections.ts';
import { Http1Server, type Http1ServerOptions } from '../../../src/transport/http1/server.ts';
import { TcpListener } from '../../../src/transport/net/tcp-listener.ts';

interface Port {
  readonly host: string;
  readonly port: number;
  readonly connectionsMax?: number;
}

export class HttpListener extends TcpListener {
  readonly server: Http1Server;

  constructor(options: Http1ServerOptions & Port) {
    const server = new Http1Server(options);
    super({ connectionsMax: 0, ...options, accept: (socket) => server.serve(socket) });
    this.server = server;
  }
}

export type GrpcListenerOptions = Omit<GrpcOptions, 'tls'> & Port;
export type GrpcListener = ReturnType<typeof createGrpcListener>;

export function createGrpcListener(options: GrpcListenerOptions) {
  const grpc = new GrpcConnections(options);
  const tcp = new TcpListener({ connectionsMax: 0, ...options, accept: (socket) => grpc.serve(socket) });
  return {
    server: grpc.server,
    listen: () => tcp.start(),
    connections: () => tcp.connections,
    drain: (graceMs: number) => tcp.drain(graceMs).then(() => grpc.stop()),
    stop: () => tcp.stop().then(() => grpc.stop()),
  };
}
