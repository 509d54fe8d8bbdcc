import { describe, expect, it } from 'vitest';
import { parseUri, withoutPasswords } from './uri.ts';

describe("A shovel's URI", () => {
  it.each([
    [
      'amqp://a.b:s3cret.!@host/my.vhost',
      { vhost: 'my.vhost', remote: { user: 'a.b', password: 's3cret.!', port: 5672 } },
    ],
    [
      'amqp://a:s3cret@:x@[::1]:1/%2f',
      { vhost: '/', remote: { password: 's3cret@:x', host: '::1', port: 1 } },
    ],
    [
      'amqps://host?keyfile=/a/b.pem&password=s3cret%26',
      { remote: { port: 5671, options: { keyfile: '/a/b.pem', password: 's3cret&' } } },
    ],
    ['amqp:///a%20b', { vhost: 'a b', remote: undefined }],
  ])('%s is read, and shown without its passwords', (uri, expected) => {
    expect(parseUri(uri)).toMatchObject(expected);
    expect(withoutPasswords(uri) + parseUri(uri).shown).not.toContain('s3cret');
  });

  it.each([
    'amqp://a:1/s3cret@host',
    'amqp://a:s3cret%@host',
    'amqp://host?s3cret',
    'amqp://a:s3cret@',
    'http://a:s3cret@host',
  ])('%s is refused without being quoted', (uri) =>
    expect(() => parseUri(uri)).toThrow(/^(?!.*s3cret)(is not|has) /),
  );
});
