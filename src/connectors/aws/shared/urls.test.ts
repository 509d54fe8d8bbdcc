import { describe, expect, it } from 'vitest';
import * as v from 'valibot';
import { awsConfigSchema } from '../config/config.ts';
import { originOf, queueUrl } from './urls.ts';
import type { Caller } from './urls.ts';

const config = v.parse(awsConfigSchema, {});
const place = { config, port: 4566, secure: false };

function headers(of: Readonly<Record<string, string>>, encrypted = false): Caller {
  return { header: (name) => of[name], encrypted };
}

describe('URLs in responses', () => {
  it('use the scheme, host and port that the client used', () => {
    expect(originOf(place, headers({ host: 'broker:14566' }))).toBe('http://broker:14566');
    expect(originOf(place, headers({ host: 'broker' }, true))).toBe('https://broker');
    expect(originOf(place, headers({ host: 'queue.example', 'x-forwarded-proto': 'HTTPS' }))).toBe(
      'https://queue.example',
    );
    expect(originOf(place, headers({ host: 'h', 'x-forwarded-proto': 'https://evil' }))).toBe('http://h');
  });

  it('use localhost when the request names no host', () => {
    expect(originOf(place)).toBe('http://localhost:4566');
    expect(originOf({ ...place, secure: true })).toBe('https://localhost:4566');
    expect(originOf(place, headers({}))).toBe('http://localhost:4566');
  });

  it('prefer the advertised address', () => {
    const advertised = v.parse(awsConfigSchema, { advertisedUrl: 'https://sqs.example:8443/' });
    expect(originOf({ ...place, config: advertised }, headers({ host: 'h' }))).toBe(
      'https://sqs.example:8443',
    );
  });

  it('contain the account and the queue name', () => {
    expect(queueUrl('http://h:1', config, 'q.fifo')).toBe('http://h:1/000000000000/q.fifo');
  });
});
