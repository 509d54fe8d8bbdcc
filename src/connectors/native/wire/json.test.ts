import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseJson, writeJson } from './json-text.ts';
import { jsonType } from './json.ts';
import { Event, QueueMessagesBatchRequest, Request, Response } from './messages.ts';

const event = jsonType(Event, 'kubemq.Event');
const response = jsonType(Response, 'kubemq.Response');
const request = jsonType(Request, 'kubemq.Request');
const batch = jsonType(QueueMessagesBatchRequest, 'kubemq.QueueMessagesBatchRequest');

describe('messages as JSON', () => {
  it('accept names in any case and base64, and ignore null and unknown fields', () => {
    const read = event.decode(
      '{"eventID":"1","ClientId":"c","CHANNEL":"ch","Metadata":null,"body":"aGVsbG8=","store":true,"Other":{},' +
        '"Tags":{"a":"b","__proto__":"kept"}}',
    );
    expect(read).toMatchObject({ eventId: '1', clientId: 'c', channel: 'ch', metadata: '', store: true });
    expect(Buffer.from(read.body).toString()).toBe('hello');
    expect([...read.tags]).toEqual([
      ['a', 'b'],
      ['__proto__', 'kept'],
    ]);
    expect(event.decode('')).toEqual(event.decode('{}'));
  });

  it('keep every digit of 64-bit integers, as numbers and as texts', () => {
    for (const text of ['1700000000123456789', '"1700000000123456789"']) {
      expect(
        response.decode(`{"Timestamp":${text},"Metadata":"1700000000123456789 \\" 1234567890123456789"}`),
      ).toMatchObject({
        timestamp: 1700000000123456789n,
        metadata: '1700000000123456789 " 1234567890123456789',
      });
    }
    expect(response.decode('{"Timestamp":-5}').timestamp).toBe(-5n);
    expect(writeJson(response.toJson({ timestamp: 1700000000123456789n, executed: true }))).toBe(
      '{"Timestamp":1700000000123456789,"Executed":true}',
    );
  });

  it("are written with KubeMQ's names and order, without empty fields, indented by tabs", () => {
    const tags = new Map([['__proto__', 'x']]);
    const body = Buffer.from('hi');
    expect(writeJson(event.toJson({ tags, body, channel: 'c', store: false, metadata: '' }), '\t')).toBe(
      '{\n\t"Channel": "c",\n\t"Body": "aGk=",\n\t"Tags": {\n\t\t"__proto__": "x"\n\t}\n}',
    );
    expect(writeJson({ data: {}, list: [1, 'a'] })).toBe('{"data":{},"list":[1,"a"]}');
  });

  it.each([
    ['{', 'the body is not valid JSON'],
    ['[]', 'kubemq.Event must be an object'],
    ['"x"', 'kubemq.Event must be an object'],
    ['{"Channel":5}', 'Channel must be a string'],
    ['{"Body":"a"}', 'Body must be a base64 string'],
    ['{"Body":"a-b_"}', 'Body must be a base64 string'],
    ['{"Body":[1]}', 'Body must be a base64 string'],
    ['{"Store":"yes"}', 'Store must be true or false'],
    ['{"Tags":[]}', 'Tags must be an object with string values'],
    ['{"Tags":{"a":1}}', 'Tags must be an object with string values'],
  ])('refuse %s', (text, why) => {
    expect(() => event.decode(text)).toThrow(why);
  });

  it('refuse integers that do not fit, and values that are not lists', () => {
    for (const bad of ['1.5', '2147483648', '"x"', 'true', '99999999999999999999']) {
      expect(() => request.decode(`{"Timeout":${bad}}`)).toThrow('Timeout must be a 32-bit integer');
    }
    expect(() => response.decode('{"Timestamp":9223372036854775808}')).toThrow('64-bit');
    expect(() => batch.decode('{"Messages":{}}')).toThrow('Messages must be a list');
    expect(() => batch.decode('{"Messages":[1]}')).toThrow('kubemq.QueueMessage must be an object');
  });

  it('round-trip', async () => {
    const tags = fc.array(fc.tuple(fc.string(), fc.string())).map((pairs) => new Map(pairs));
    const made = fc.record({
      clientId: fc.string({ unit: 'binary' }),
      metadata: fc.string({ unit: 'grapheme' }),
      body: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      timestamp: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
      executed: fc.boolean(),
      tags,
    });
    await fc.assert(
      fc.property(made, fc.constantFrom('', '\t'), (message, indent) => {
        const read = response.decode(writeJson(response.toJson(message), indent));
        expect(read).toMatchObject({ ...message, body: expect.anything() as unknown });
        expect(Buffer.from(read.body)).toEqual(message.body);
      }),
      { numRuns: 200, seed: 20261130 },
    );
  });

  it('read any text as a message or refuse it', async () => {
    const json = fc.oneof(
      fc.string(),
      fc.json(),
      fc.jsonValue().map((value) => JSON.stringify({ Tags: value, Body: value, Messages: [value] })),
    );
    await fc.assert(
      fc.property(json, (text) => {
        for (const type of [event, batch]) {
          try {
            type.decode(text);
          } catch (caught) {
            expect((caught as Error).constructor.name).toBe('JsonError');
          }
        }
      }),
      { numRuns: 300, seed: 20261130 },
    );
  });

  it('quote long integers outside of texts only', () => {
    expect(
      parseJson('{"a":[1234567890123456789,-1234567890123456],"b":"x\\\\\\"1234567890123456789"}'),
    ).toEqual({
      a: ['1234567890123456789', '-1234567890123456'],
      b: 'x\\"1234567890123456789',
    });
    expect(parseJson('1234567890123456.5')).toBe(1234567890123456.5);
    for (const bad of ['{"1234567890123456', '1234567890123456789x', '"\\1234567890123456']) {
      expect(() => parseJson(bad)).toThrow(SyntaxError);
    }
  });
});
