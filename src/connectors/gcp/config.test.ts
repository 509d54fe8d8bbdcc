import { describe, expect, it } from 'vitest';
import * as v from 'valibot';
import { gcpConfigSchema } from './config.ts';

describe('settings of Pub/Sub', () => {
  it('have the documented defaults', () => {
    expect(v.parse(gcpConfigSchema, {})).toEqual({
      port: 8085,
      extraPorts: '',
      emulatorControls: false,
      advertisedEndpoint: '',
      defaultProject: 'polymq',
      maxMessageBytes: 10_485_760,
      defaultAckDeadlineSeconds: 10,
      maxOutstandingMessages: 1000,
      maxInflightPerSubscription: 20_000,
      maxConcurrentPolls: 1024,
      pushAllow: 'public,private',
      pushAllowHttp: false,
      acceptExports: false,
      maxSeekReplay: 1_000_000,
      keepAcked: true,
      streamCloseSeconds: 1800,
      transforms: true,
      projects: [],
      pushFormat: 'pubsub',
      schemas: [],
      topics: [],
      subscriptions: [],
    });
  });

  it.each([
    ['port', [0, 65_535], [-1, 65_536, 1.5, '8085']],
    ['maxMessageBytes', [1], [0, -1, 1.5]],
    ['defaultAckDeadlineSeconds', [10, 600], [0, 9, 601, 10.5]],
    ['maxOutstandingMessages', [1], [0, -1, 1.5]],
    ['maxInflightPerSubscription', [1], [0, -1, 1.5]],
    ['maxConcurrentPolls', [1], [0, -1, 1.5]],
    ['maxSeekReplay', [1], [0, -1, 1.5]],
    ['streamCloseSeconds', [1], [0, -1, 1.5]],
    ['pushAllow', ['*', 'hooks.example.com,10.1.0.0/16', 'loopback'], ['10.0.0.0/33', 'a b', 5]],
    ['pushAllowHttp', [true], ['yes', 1]],
    ['advertisedEndpoint', ['', 'pubsub.example.com:8085'], [5]],
  ])('%s accepts valid values and rejects others', (name, good, bad) => {
    for (const value of good) expect(v.is(gcpConfigSchema, { [name]: value }), String(value)).toBe(true);
    for (const value of bad) expect(v.is(gcpConfigSchema, { [name]: value }), String(value)).toBe(false);
  });
});
