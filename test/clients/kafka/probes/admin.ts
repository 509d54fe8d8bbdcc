import { MISSING_TOPIC_ID, type Probe } from '../probe.ts';
import type { Fields } from './requests.ts';

const timeoutMs = 30_000;
const TOPIC = 2;
const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3];

export const ADMIN_PROBES: Record<string, Probe> = {
  async metadata(d) {
    const topicId = await d.createTopic();
    const ask = (label: string, topics: Fields<'Metadata'>['topics'], allowAutoTopicCreation = false) =>
      d.ask(label, 'Metadata', 12, { topics, allowAutoTopicCreation });
    await ask('no topics', []);
    await ask('by name', [{ name: d.name }]);
    await ask('name twice', [{ name: d.name }, { name: d.name }]);
    await ask('by id', [{ name: null, topicId }]);
    await ask('missing id', [{ name: null, topicId: MISSING_TOPIC_ID }]);
    await ask('missing topic', [{ name: 'missing' }]);
    await ask('invalid name', [{ name: 'a b' }]);
    await ask('invalid name to create', [{ name: '..' }], true);
    await ask('automatic creation', [{ name: 'automatic' }], true);
    await d.ask('rights', 'Metadata', 10, {
      topics: [{ name: d.name }],
      includeClusterAuthorizedOperations: true,
      includeTopicAuthorizedOperations: true,
    });
    for (const name of [d.name, 'missing', 'a b'])
      await d.ask(name, 'DescribeTopicPartitions', 0, { topics: [{ name }], cursor: null });
    for (const endpointType of [1, 2, 3])
      await d.ask(`endpoint type ${endpointType}`, 'DescribeCluster', 1, { endpointType });
    for (const keyType of [0, 1, 9])
      await d.ask(`key type ${keyType}`, 'FindCoordinator', 4, { keyType, coordinatorKeys: ['a', ''] });
    await d.ask('version 0', 'FindCoordinator', 0, { key: 'a' });
    const { errorCode } = await d.call('ApiVersions', 3, {
      clientSoftwareName: 'a b',
      clientSoftwareVersion: '1',
    });
    d.note('ApiVersions: invalid software name', { errorCode });
    await d.ask('without a handshake', 'SaslAuthenticate', 2, {});
  },

  async topics(d) {
    const topic = { name: d.name, numPartitions: 2, replicationFactor: 1 };
    const assigned = { numPartitions: -1, replicationFactor: -1 };
    const refused = {
      'empty name': { name: '' },
      'invalid name': { name: 'a b' },
      'no partitions': { numPartitions: 0 },
      'no replicas': { replicationFactor: 0 },
      'three replicas': { replicationFactor: 3 },
      defaults: assigned,
      'count and assignments': { assignments: [{ brokerIds: [1] }] },
      'assignments with a gap': { ...assigned, assignments: [{ partitionIndex: 1, brokerIds: [1] }] },
      'broker assigned twice': { ...assigned, assignments: [{ brokerIds: [1, 1] }] },
      'unknown setting': { configs: [{ name: 'colour', value: 'red' }] },
      'invalid setting': { configs: [{ name: 'retention.ms', value: 'soon' }] },
      'null setting': { configs: [{ name: 'retention.ms', value: null }] },
    };
    const create = (label: string, topics: Fields<'CreateTopics'>['topics'], validateOnly = false) =>
      d.ask(label, 'CreateTopics', 4, { topics, validateOnly, timeoutMs });
    for (const [label, fields] of Object.entries(refused))
      await create(label, [{ ...topic, ...fields }], true);
    await create('name twice', [topic, topic]);
    const topicId = await d.createTopic(2);
    await create('existing', [topic]);
    await d.createTopic(1, {}, 'with.dot');
    await create('underscore for a dot', [{ ...topic, name: 'with_dot' }]);

    const grow = (label: string, ...topics: object[]) =>
      d.ask(label, 'CreatePartitions', 3, {
        timeoutMs,
        topics: topics.map((one) => ({ name: d.name, count: 4, assignments: null, ...one })),
      });
    for (const count of [1, 2, 3]) await grow(`to ${count}`, { count });
    await grow('missing topic', { name: 'missing' });
    await grow('too few assignments', { count: 5, assignments: [{ brokerIds: [1] }] });
    await grow('name twice', {}, {});

    const remove = (label: string, ...topics: object[]) =>
      d.ask(label, 'DeleteTopics', 6, { timeoutMs, topics });
    await remove('missing topic', { name: 'missing' });
    await remove('missing id', { name: null, topicId: MISSING_TOPIC_ID });
    await remove('neither name nor id', { name: null });
    await remove('name and id', { name: d.name, topicId });
    await remove('name twice', { name: d.name }, { name: d.name });
    await remove('by id', { name: null, topicId });
  },

  async settings(d) {
    await d.createTopic(1, { 'retention.ms': '5000' });
    const resource = { resourceType: TOPIC, resourceName: d.name };
    const describe = (label: string, fields: object = {}) =>
      d.ask(label, 'DescribeConfigs', 4, {
        resources: [{ ...resource, configurationKeys: ['cleanup.policy'], ...fields }],
      });
    await describe('default');
    await describe('own', { configurationKeys: ['retention.ms', 'colour'] });
    await describe('missing topic', { resourceName: 'missing' });
    await describe('invalid topic', { resourceName: 'a b' });
    await describe('another broker', { resourceType: 4, resourceName: '9' });
    const alter = (label: string, configs: object[], fields: object = {}) =>
      d.ask(label, 'IncrementalAlterConfigs', 1, { resources: [{ ...resource, configs, ...fields }] });
    const policy = (configOperation: number, value: string | null) => ({
      name: 'cleanup.policy',
      configOperation,
      value,
    });
    await alter('append', [policy(APPEND, 'compact')]);
    await describe('appended');
    await alter('subtract', [policy(SUBTRACT, 'delete')]);
    await describe('subtracted');
    await alter('delete', [policy(DELETE, null)]);
    await alter('set null', [policy(SET, null)]);
    await alter('invalid value', [policy(SET, 'never')]);
    await alter('setting twice', [policy(SET, 'delete'), policy(SET, 'delete')]);
    await alter('append to a number', [{ name: 'retention.ms', configOperation: APPEND, value: '1' }]);
    await alter('unknown setting', [{ name: 'colour', value: 'red' }]);
    await alter('missing topic', [policy(SET, 'delete')], { resourceName: 'missing' });
    await d.ask('resource twice', 'AlterConfigs', 2, { resources: [resource, resource] });
    await d.ask('nothing', 'AlterConfigs', 2, { resources: [resource] });
    await describe('replaced', { configurationKeys: ['retention.ms'] });
  },
};
