// The bytes in this file were written by release 0.1.0. A cluster that is being upgraded exchanges them in both directions.
import { describe, expect, it } from 'vitest';
import { channelName } from '../../src/core/channel-name.ts';
import * as grpc from '../../src/connectors/kit/forwarding/grpc/records.ts';
import { decodeAnswer, encodeRequest, ForwardedExchange } from '../../src/connectors/kit/forwarding/http.ts';
import type { HttpExchange } from '../../src/transport/http1/exchange.ts';

const HTTP_REQUEST = Buffer.from(
  '\0\0\0X{"requestId":"r","origin":"http://h","method":"POST","url":"/","headers":[["host","h"]]}in',
);
const HTTP_ANSWER = Buffer.from('\0\0\0"{"status":200,"headers":["A","b"]}out');
const GRPC_REQUEST = Buffer.from(
  '\x01R\0\0\0{"path":"/s/m","site":{"queue":"q"},"peerName":"p","fields":{"authorization":"a"}}\x02\x02\0\0\0in',
);
const GRPC_STATUS = Buffer.from(
  '\x04A\0\0\0{"code":5,"details":"d","trailers":[["t-bin",{"base64":"eA=="}]]}',
);

describe('forwarded requests keep their released encoding', () => {
  it('HTTP', () => {
    const forwarded = { requestId: 'r', origin: 'http://h' };
    const request = { method: 'POST', url: '/', body: Buffer.from('in') };
    const received = { ...request, headers: { host: 'h' }, header: () => 'h' } as unknown as HttpExchange;
    expect(encodeRequest(received, forwarded)).toEqual(HTTP_REQUEST);
    const exchange = new ForwardedExchange(HTTP_REQUEST, new AbortController().signal);
    expect(exchange).toMatchObject({ ...request, forwarded });
    expect(exchange.header('host')).toBe('h');
    exchange.reply(200, ['A', 'b'], 'out');
    expect(exchange.answer).toEqual(HTTP_ANSWER);
    expect(decodeAnswer(HTTP_ANSWER)).toEqual({ status: 200, headers: ['A', 'b'], body: Buffer.from('out') });
  });

  it('gRPC', () => {
    const { Kind, joinRecords } = grpc;
    expect(Kind).toMatchObject({ head: 1, message: 2, end: 3, status: 4, taken: 5, leaving: 6 });
    const head = {
      path: '/s/m',
      site: { queue: channelName('q') },
      peerName: 'p',
      fields: { authorization: 'a' },
    };
    const request = joinRecords([Kind.head, grpc.encodeHead(head)], [Kind.message, Buffer.from('in')]);
    expect(request).toEqual(GRPC_REQUEST);
    const status = { code: 5, details: 'd', trailers: [['t-bin', Buffer.from('x')]] } as const;
    expect(joinRecords([Kind.status, grpc.encodeStatus(status)])).toEqual(GRPC_STATUS);
    const records = new grpc.RecordReader().push(Buffer.concat([GRPC_REQUEST, GRPC_STATUS]));
    expect(records.map(({ kind }) => kind)).toEqual([Kind.head, Kind.message, Kind.status]);
    expect(grpc.decodeHead(records[0]?.bytes ?? Buffer.alloc(0))).toEqual(head);
    expect(grpc.decodeStatus(records[2]?.bytes ?? Buffer.alloc(0))).toEqual(status);
  });
});
