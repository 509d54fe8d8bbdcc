import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folderWith, startDev } from '../../../support/broker/dev.ts';
import { pythonWithSdk } from '../../../support/harness/foreign.ts';
import { PYTHON_SDKS } from '../../../support/harness/sdks.ts';

const python = pythonWithSdk(PYTHON_SDKS.otherServices);
const PROGRAMS = join(import.meta.dirname, 'other-services');
const NO_CLOUD = { AWS_EC2_METADATA_DISABLED: 'true', PYTHONDONTWRITEBYTECODE: '1' };

/** Serves the WSGI application that the Python code defines as `app`, on a free port of loopback. */
async function serve(code: string): Promise<{ url: string; output: () => string }> {
  const server = `from werkzeug.serving import make_server
server = make_server("127.0.0.1", 0, app, threaded=True)
print("port", server.port, flush=True)
server.serve_forever()`;
  const child = spawn(python ?? '', ['-c', `${code}\n${server}`], { cwd: PROGRAMS, env: NO_CLOUD });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  await expect.poll(() => output, { timeout: 120_000 }).toMatch(/^port \d+\r?\n/m);
  return { url: `http://127.0.0.1:${/^port (\d+)/m.exec(output)![1]}`, output: () => output };
}

describe.skipIf(python === undefined)('servers beside Polymq', () => {
  it("moto's S3 works through the AWS port, with bucket notifications", async () => {
    const moto = await serve(`from moto.server import DomainDispatcherApplication, create_backend_app
app = DomainDispatcherApplication(create_backend_app)`);
    const script = `AWS_EC2_METADATA_DISABLED=true '${python}' '${join(PROGRAMS, 'buckets.py')}'`;
    const { logged, running } = await startDev({
      CONNECTORS_AWS_OTHER_SERVICES_URL: moto.url,
      INIT_SCRIPTS_PATH: folderWith({ 'buckets.sh': script }),
    });
    expect(running.initScripts, logged.join('\n')).toEqual([{ name: 'buckets.sh', state: 'succeeded' }]);
    expect(
      logged.filter((line) => line.startsWith('seen ')).map((line) => line.slice('seen '.length)),
    ).toEqual([
      'NoSuchBucket',
      's3:TestEvent',
      'ObjectCreated:Put a+b%2B%C3%A9 12582912 32',
      'ObjectCreated:Copy copy+%281%29 12582912 32',
      'ObjectCreated:CompleteMultipartUpload parts 12582912 34',
      'ObjectCreated:Put signed 5 32',
      'ObjectCreated:Post form/a.txt 3 32',
      'ObjectCreated:Put chunked 2 32',
      'ObjectCreated:Put hosted 1 32',
      'ObjectRemoved:Delete parts None 0',
      'ObjectRemoved:Delete signed None 0',
      'ObjectRemoved:DeleteMarkerCreated hosted None 0',
    ]);
  });

  it("Google's Functions Framework takes a push as a CloudEvent", async () => {
    const framework = await serve(
      'import functions_framework\napp = functions_framework.create_app("on_order", "function.py")',
    );
    const { url } = await startDev({
      PUBSUB_PROJECT1: `shop,orders:mail+${framework.url}/?__GCP_CloudEventsMode`,
    });
    const body = JSON.stringify({ messages: [{ data: btoa('hello') }] });
    await fetch(url('gcp', '/v1/projects/shop/topics/orders:publish'), { method: 'POST', body });
    await expect
      .poll(framework.output, { timeout: 60_000 })
      .toContain(
        'event google.cloud.pubsub.topic.v1.messagePublished //pubsub.googleapis.com/projects/shop/topics/orders hello',
      );
  });
});
