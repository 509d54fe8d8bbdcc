import { describe, expect, it } from 'vitest';
import { runAtOnce } from '../../../base/slices.ts';
import {
  APIS,
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  encodeResponseInSteps,
  readRequestHeader,
} from './codec.ts';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from './consumer-protocol.ts';
import { ErrorCode, errorName, MalformedRequest } from './errors.ts';
import { ELEMENTS_MAX } from './reader.ts';
import { ZERO_UUID } from './schema.ts';
import { SHARED_BYTES_MIN } from './writer.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const frameOf = (chunks: readonly Uint8Array[]): Buffer => Buffer.concat(chunks).subarray(4);

describe('a Kafka request', () => {
  it('has a classic client id and tagged fields in a flexible header', () => {
    const { body, ...header } = readRequestHeader(
      hex('0012 0003 00000007 0001 63 01 05 02 abcd 02 6a 02 31 00'),
    );
    expect(header).toEqual({
      apiKey: 18,
      apiVersion: 3,
      correlationId: 7,
      clientId: 'c',
      api: APIS.ApiVersions,
    });
    expect(decodeRequest(APIS.ApiVersions, 3, body)).toEqual({
      clientSoftwareName: 'j',
      clientSoftwareVersion: '1',
      clusterId: null,
      nodeId: -1,
    });
  });

  it('has a readable header when its key or version is unknown', () => {
    expect(readRequestHeader(hex('0fff 0000 00000001 ffff'))).toMatchObject({
      api: undefined,
      clientId: null,
    });
    expect(readRequestHeader(hex('0012 0063 00000002 ffff'))).toMatchObject({
      apiVersion: 99,
      correlationId: 2,
    });
    expect(() => decodeRequest(APIS.ApiVersions, 99, hex(''))).toThrow(MalformedRequest);
  });

  it('gets defaults for the fields that its version lacks, and may have spare bytes', () => {
    expect(decodeRequest(APIS.Metadata, 1, hex('00000001 0001 74 ff'))).toEqual({
      topics: [{ name: 't', topicId: ZERO_UUID }],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    });
  });

  it('gives its records as a view of the frame', () => {
    const topicData = [{ name: 't', partitionData: [{ records: hex('010203') }] }];
    const frame = frameOf(encodeRequest(APIS.Produce, 7, 1, { topicData }));
    const request = decodeRequest(APIS.Produce, 7, readRequestHeader(frame).body);
    frame[frame.length - 1] = 9;
    expect(request.topicData[0]?.partitionData[0]?.records).toEqual(hex('010209'));
  });

  it.each([
    ['7fffffffffffffff', 2 ** 63],
    ['8000000000000000', -(2 ** 63)],
    ['ffffffffffffffff', -1],
    ['fffffffeffffffff', -(2 ** 32) - 1],
    ['001fffffffffffff', Number.MAX_SAFE_INTEGER],
  ])('reads the int64 %s and writes it back', (bytes, producerId) => {
    const body = hex(`0000 ${bytes} 0000 00`);
    expect(decodeRequest(APIS.EndTxn, 0, body).producerId).toBe(producerId);
    expect(readRequestHeader(frameOf(encodeRequest(APIS.EndTxn, 0, 1, { producerId }))).body).toEqual(body);
  });

  it.each([
    ['an array longer than the bytes', 1, '7fffffff 00', /declares 2147483647 elements/],
    ['a string longer than the bytes', 1, '00000001 0005 61', /'name' needs 5 bytes/],
    ['a null where the version has none', 0, 'ffffffff', /'topics' is null/],
    ['an endless varint', 9, '8080808080 01', /more than 32 bits/],
    ['a varint beyond 32 bits', 9, 'ffffffff7f', /more than 32 bits/],
    ['a compact string above the limit', 9, '02 818002', /longer than 32767/],
    ['a tagged field longer than the bytes', 9, '00 000000 01 00 7f', /needs 127 bytes/],
    [
      'too many elements',
      1,
      (ELEMENTS_MAX + 1).toString(16).padStart(8, '0') + '0000'.repeat(ELEMENTS_MAX + 1),
      /limit of 200000/,
    ],
  ])('is malformed with %s', (_, version, bytes, message) => {
    const decode = (): unknown => decodeRequest(APIS.Metadata, version, hex(bytes));
    expect(decode).toThrow(MalformedRequest);
    expect(decode).toThrow(message);
  });
});

describe('a Kafka response', () => {
  it('has tagged fields in its header, unless it answers ApiVersions', () => {
    expect(Buffer.concat(encodeResponse(APIS.Heartbeat, 4, 7, { errorCode: 27 }))).toEqual(
      hex('0000000c 00000007 00 00000000 001b 00'),
    );
    expect(frameOf(encodeResponse(APIS.ApiVersions, 3, 7, { finalizedFeaturesEpoch: 1 }))).toEqual(
      hex('00000007 0000 01 00000000 01 01 08 0000000000000001'),
    );
  });

  it('leaves out what its version lacks, and writes null as empty where the version has no null', () => {
    const frame = frameOf(encodeResponse(APIS.JoinGroup, 0, 1, { protocolName: null, throttleTimeMs: 5 }));
    expect(decodeResponse(APIS.JoinGroup, 0, frame).body).toMatchObject({
      protocolName: '',
      throttleTimeMs: 0,
      generationId: -1,
    });
  });

  it('passes large record chunks on without copying them', () => {
    const large = Buffer.alloc(SHARED_BYTES_MIN, 1);
    const records = [hex('02'), large, large, hex('03')];
    const chunks = encodeResponse(APIS.Fetch, 12, 1, { responses: [{ partitions: [{ records }] }] });
    expect(chunks.filter((chunk) => chunk === large)).toHaveLength(2);
    const { body } = decodeResponse(APIS.Fetch, 12, frameOf(chunks));
    expect(body.responses[0]?.partitions[0]?.records).toEqual(Buffer.concat(records));
  });

  it('may span many blocks', () => {
    const topics = Array.from({ length: 5000 }, (_, index) => ({ name: `é${'x'.repeat(index % 300)}` }));
    const { body } = decodeResponse(
      APIS.Metadata,
      12,
      frameOf(encodeResponse(APIS.Metadata, 12, 1, { topics })),
    );
    expect(body.topics.map(({ name }) => ({ name }))).toEqual(topics);
  });

  it.each([0, 9, 12])(
    'has the same bytes when version %i is encoded in steps, and a step reads one topic',
    (version) => {
      let reads = 0;
      const topics = ['a', 'b', 'c'].map((name) => ({
        name,
        get partitions() {
          reads++;
          return [{ partitionIndex: 1, replicaNodes: [2] }];
        },
      }));
      const steps = encodeResponseInSteps(APIS.Metadata, version, 7, { topics, clusterId: 'c' });
      steps.next();
      expect(reads).toBe(1);
      expect(frameOf(runAtOnce(steps))).toEqual(
        frameOf(encodeResponse(APIS.Metadata, version, 7, { topics, clusterId: 'c' })),
      );
    },
  );

  it('has its tagged fields when it is encoded in steps', () => {
    const body = { apiKeys: [{ apiKey: 1 }], finalizedFeaturesEpoch: 1, supportedFeatures: [{ name: 'f' }] };
    expect(frameOf(runAtOnce(encodeResponseInSteps(APIS.ApiVersions, 3, 7, body)))).toEqual(
      frameOf(encodeResponse(APIS.ApiVersions, 3, 7, body)),
    );
  });

  it('is refused when a value does not fit its field', () => {
    expect(() => encodeResponse(APIS.Metadata, 12, 1, { clusterId: 'x'.repeat(32_768) })).toThrow(
      /clusterId/,
    );
    expect(() => encodeResponse(APIS.Metadata, 12, 1, { topics: [{ topicId: 'short' }] })).toThrow(/topicId/);
  });

  it("has Kafka's names for its error codes", () => {
    expect(errorName(79)).toBe('MEMBER_ID_REQUIRED');
    expect(ErrorCode.UNKNOWN_SERVER_ERROR).toBe(-1);
  });
});

describe('the consumer protocol', () => {
  it('reads a subscription of a later version by the fields that it knows', () => {
    const bytes = Buffer.concat([encodeSubscription({ topics: ['t'], rackId: 'r' }, 3), hex('abcd')]);
    bytes.writeInt16BE(9);
    expect(decodeSubscription(bytes)).toMatchObject({ topics: ['t'], rackId: 'r', generationId: -1 });
  });

  it('writes and reads an assignment', () => {
    const assignment = { assignedPartitions: [{ topic: 't', partitions: [2] }], userData: null };
    expect(encodeAssignment(assignment)).toEqual(hex('0000 00000001 0001 74 00000001 00000002 ffffffff'));
    expect(decodeAssignment(encodeAssignment(assignment))).toEqual(assignment);
    expect(() => decodeAssignment(hex(''))).toThrow(MalformedRequest);
  });
});
