import { describe, expect, it } from 'vitest';
import { launch } from './launch.ts';

const node = (source: string): string[] => [
  'exec',
  '--',
  process.execPath,
  '--input-type=module',
  '-e',
  source,
];
const shell = (script: string) => launch(['exec', 'sh', '-c', script]);

describe('polymq exec', () => {
  it("reports lost messages and strict mode's findings after a failure", async () => {
    const { ending, out, error } = await launch(
      node(`
        import { SNS } from '@aws-sdk/client-sns';
        const sns = new SNS();
        const { TopicArn } = await sns.createTopic({ Name: 'orders' });
        await sns.publish({ TopicArn, Message: 'order 7' });
        await sns.subscribe({ TopicArn: TopicArn + '-misspelt', Protocol: 'sqs', Endpoint: TopicArn.replace('sns', 'sqs') }).catch(() => {});
        process.exit(7);`),
      { AWS_PROFILE: 'missing', AWS_ENDPOINT_URL_SNS: 'not a URL' },
    ).ended;
    expect({ ending, out }, error).toEqual({ ending: 7, out: '' });
    expect(error).toMatch(/had problems:\s+order 7\n.*sns\.orders/s);
    expect(error).toMatch(/can enforce:\s+sns-topic-missing: .*needs a topic.*\n {2}.*orders-misspelt: /);
  });

  it('counts the messages that were not consumed, if none had a problem', async () => {
    const { error } = await launch(
      node(`
        await fetch(process.env.AWS_ENDPOINT_URL + '/?Action=CreateQueue&QueueName=jobs');
        for (const n of [1, 2])
          await fetch(process.env.AWS_ENDPOINT_URL + '/000000000000/jobs?Action=SendMessage&MessageBody=' + n);
        process.exit(7);`),
    ).ended;
    expect(error).toContain('some were not consumed: 2 waiting in sqs.jobs.');
  });

  it('shows few problems and warnings, and counts the rest', async () => {
    const { error } = await launch(
      node(`
        const aws = (query) => fetch(process.env.AWS_ENDPOINT_URL + '/?' + query);
        const test = (path, body) => fetch(process.env.POLYMQ_API + '/api/v1/test/' + path, {
          method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body),
        });
        await aws('Action=CreateTopic&Name=orders');
        for (const n of [1, 2, 3])
          await aws('Action=Publish&TopicArn=arn:aws:sns:us-east-1:000000000000:orders&Message=order' + n);
        for (let n = 0; n < 12; n++) {
          await aws('Action=CreateQueue&QueueName=q' + n + '&Attribute.1.Name=MessageRetentionPeriod&Attribute.1.Value=60');
          await fetch(process.env.AWS_ENDPOINT_URL + '/000000000000/q' + n + '?Action=SendMessage&MessageBody=old');
          await aws('Action=Subscribe&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:000000000000:q0&TopicArn=arn:aws:sns:us-east-1:000000000000:misspelt' + n);
        }
        await test('clock', { advanceMs: 61_000 });
        process.exit(7);`),
    ).ended;
    expect(error.match(/^(order\d|old)$/gm), error).toEqual(['order3']);
    expect(error).toMatch(
      /14 more had problems: 12 expired in sqs\.q\d+ and 11 other places, 2 \w+ in sns\.orders\./,
    );
    expect(error.match(/strictPoint=sns-topic-missing/g)).toHaveLength(1);
    expect(error.match(/^ {2}.*misspelt/gm)).toHaveLength(1);
    expect(error).toContain('  and 11 more resources\n');
    expect(error).toContain('11 warnings like earlier ones were left out');
    expect(error.split('\n').length).toBeLessThan(20);
  });

  it("keeps the application's variables, except those that lead to a cloud", async () => {
    const kept = {
      LOG_LEVEL: 'WARNING',
      AWS_ENDPOINT_URL_S3: 'http://minio:9000',
      HTTP_PROXY: 'http://proxy.invalid',
    };
    const removed = {
      AWS_DEFAULT_PROFILE: 'production',
      AWS_SESSION_TOKEN: 'token',
      AWS_ENDPOINT_URL_SQS: 'https://sqs.invalid',
      AWS_ENDPOINT_URL_KMS: 'https://kms.amazonaws.invalid',
      GOOGLE_APPLICATION_CREDENTIALS: 'key.json',
      ConnectionStrings__Bus: 'Endpoint=sb://shop.servicebus.windows.net.invalid/',
    };
    const inherited = { ...kept, ...removed, AWS_ACCESS_KEY_ID: 'real', no_proxy: 'intranet' };
    const { ending, out, error } = await launch(node('console.log(JSON.stringify(process.env))'), inherited)
      .ended;
    expect({ ending, error }).toEqual({ ending: 0, error: '' });
    const env = JSON.parse(out) as object;
    expect(env).toMatchObject({
      ...kept,
      AWS_ACCESS_KEY_ID: 'test',
      NO_PROXY: 'intranet,127.0.0.1,localhost',
    });
    expect(Object.keys(removed).filter((name) => name in env)).toEqual([]);
  });

  it('says that a command is missing, and leaves the flags after it alone', async () => {
    expect(await launch(['exec', 'no-such-command', '-v']).ended).toEqual({
      ending: 127,
      out: '',
      error: "polymq: cannot run 'no-such-command': command not found\n",
    });
  });
});

describe('polymq exec with POLYMQ_KEEP_OPEN_SECONDS', () => {
  const keepOpen = (seconds: string, source: string) =>
    launch(node(source), { POLYMQ_KEEP_OPEN_SECONDS: seconds });

  it.skipIf(process.platform === 'win32')('serves the traces of a failure until a signal', async () => {
    const { child, printed, ended } = keepOpen(
      '600',
      `await fetch(process.env.AWS_ENDPOINT_URL + '/?Action=CreateQueue&QueueName=q');
      await fetch(process.env.AWS_ENDPOINT_URL + '/000000000000/q?Action=SendMessage&MessageBody=evidence');
      process.exit(7);`,
    );
    const link = /http:\S+/.exec(await printed('error', '/trace\n'))![0];
    // TAP would escape a '#'.
    expect(link).not.toContain('#');
    expect((await fetch(link, { redirect: 'manual' })).headers.get('location')).toBe('/#/trace');
    expect(await (await fetch(new URL('/api/v1/test/report', link))).text()).toContain('evidence');
    child.kill('SIGINT');
    expect((await ended).ending).toBe(7);
  });

  it('ends by itself', async () => {
    const error = expect.stringContaining('stays open for 1 s');
    expect(await keepOpen('1', 'process.exit(7)').ended).toEqual({ ending: 7, out: '', error });
  });

  it('does not wait after a success', async () => {
    expect(await keepOpen('600', '').ended).toEqual({ ending: 0, out: '', error: '' });
  });

  it.skipIf(process.platform === 'win32')('does not wait after an interruption', async () => {
    const { child, printed, ended } = keepOpen('600', 'console.log("waiting"); process.stdin.resume()');
    await printed('out', 'waiting');
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ ending: 'SIGINT', error: '' });
  });

  it.each(['true', '3601'])('refuses the value %s before it runs the command', async (value) => {
    const error = expect.stringContaining('POLYMQ_KEEP_OPEN_SECONDS must be');
    expect(await keepOpen(value, 'console.log("ran")').ended).toEqual({ ending: 2, out: '', error });
  });
});

describe.skipIf(process.platform === 'win32')('the command of polymq exec', () => {
  it('reads standard input, and leaves no process behind', async () => {
    const { child, ended } = shell('trap "" TERM; sleep 600 & cat');
    child.stdin.end('hello');
    expect(await ended).toMatchObject({ ending: 0, out: 'hello' });
  });

  it('gets a signal while the broker still serves', async () => {
    const { child, printed, ended } = launch(
      node(`
        process.on('SIGINT', async () => process.exit((await fetch(process.env.POLYMQ_API + '/ready')).status));
        console.log('waiting');
        process.stdin.resume();`),
    );
    await printed('out', 'waiting');
    child.kill('SIGINT');
    expect((await ended).ending).toBe(200);
  });

  it.each([
    ['TERM', 'SIGTERM'],
    ['ALRM', 142],
  ])('passes on its death by SIG%s as %s', async (signal, ending) => {
    expect(await shell(`kill -${signal} $$`).ended).toEqual({ ending, out: '', error: '' });
  });

  it('ends with its children when polymq is killed', async () => {
    const { child, printed, ended } = shell(
      'trap "echo signalled" USR2; (trap "" USR2; echo waiting; sleep 600) & wait; wait',
    );
    await printed('out', 'waiting');
    // Once polymq passes a signal on, it has finished starting the command.
    child.kill('SIGUSR2');
    await printed('out', 'signalled');
    child.kill('SIGKILL');
    expect((await ended).ending).toBe('SIGKILL');
  });
});
