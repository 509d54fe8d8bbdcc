// The test kits. fixtures/shop.mjs is the application under test.
import type { Step } from '../plan.ts';
import { IN_CLONE, NPM_CI, withKit, type Recipes } from './common.ts';

const pytest = (within: string): Step => ({ within, file: 'test_block.py', run: 'pytest "$FILE"' });

/** Runs a kit from its sources, because a page's first example comes before the installation. */
const FROM_SOURCES = 'export POLYMQ_KIT_COMMAND=/run/bin/polymq';

function junit(within: string): Step {
  return {
    within: `import static org.junit.jupiter.api.Assertions.assertEquals;
      import static polymq.testing.Query.channel;
      import java.time.Duration;
      import java.util.Map;
      import org.junit.jupiter.api.Test;
      import polymq.testing.*;
      ${within}`,
    file: 'OrderTest.java',
    run: 'javac -proc:none -d classes "$FILE" "$FIXTURES/Shop.java"\njava Shop',
  };
}

const goTest = (within: string): Step => ({
  within: `package shop\n${within}`,
  file: 'block_test.go',
  run: 'go test -vet=off .',
});

const dotnet = (within: string): Step => ({ within, file: 'Program.cs', run: 'dotnet run' });

export const KITS: Recipes = {
  'docs/testing.md': {
    setUp: 'echo "export default {}" > vitest.config.mjs',
    blocks: {
      "from 'vitest'": { file: 'order.test.mjs', run: 'npx --no vitest run' },
      waitForConsumer: withKit("shop('billing');"),
      waitUntilIdle: withKit("shop('sqs');"),
      'mq.trace': withKit("shop('sqs');", 'assert.ok(events.length > 0);'),
      'mq.clock.advance': withKit(
        `await sqs.sendMessage({ QueueUrl, MessageBody: 'fails' });
        const poll = () => sqs.receiveMessage({ QueueUrl, VisibilityTimeout: 900, WaitTimeSeconds: 20 });
        await poll();
        poll();`,
      ),
      'mq.faults.add': withKit(
        '',
        `const send = () => new SQS({ maxAttempts: 1 }).sendMessage({ QueueUrl, MessageBody: 'a' });
        await assert.rejects(send());
        await assert.rejects(send());
        await send();`,
      ),
      startOutage: withKit(
        `const send = (id) => sqs.sendMessage({ QueueUrl, MessageBody: JSON.stringify({ id }) });
        const retry = (id) => send(id).catch(() => retry(id));
        const placeOrder = (id) => assert.rejects(send(id)).then(() => void retry(id));`,
      ),
      'test/wait': {
        before:
          'polymq dev --config "$FIXTURES/shop.yaml"\nexport POLYMQ_API=http://localhost:8080\nAWS_ENDPOINT_URL=http://localhost:4566 AWS_REGION=us-east-1 AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b node "$FIXTURES/shop.mjs" sqs',
        prints: 'A-101',
      },
    },
  },
  'docs/reference/faults.md': {
    setUp: '',
    blocks: {
      'mq.faults.list': withKit(),
      RequestThrottled: withKit(
        '',
        "await assert.rejects(sqs.sendMessage({ QueueUrl, MessageBody: 'a' }), { name: 'RequestThrottled' });",
      ),
    },
  },
  'docs/kits/python.md': {
    needs: ['"$CACHE/sdks/python-kit"', '"$CACHE/sdks/python-examples"'],
    setUp: `${IN_CLONE}\n. "$CACHE/sdks/python-kit/bin/activate"`,
    blocks: {
      'pip install': { replace: NPM_CI, after: 'cd scratch' },
      'import boto3': pytest('BLOCK'),
      ini_options: { file: 'pyproject.toml', run: 'pytest --strict-config' },
      'pytest.mark.asyncio': {
        ...pytest(`import os, subprocess, boto3, pytest
class Shop:
    async def place_order(self, id):
        boto3.client("sqs").send_message(QueueUrl="invoices", MessageBody='{"id": %d}' % id)
@pytest.fixture
def shop(polymq):
    subprocess.run(["node", os.environ["FIXTURES"] + "/shop.mjs", "billing"], check=True)
    return Shop()
BLOCK`),
        before: `echo "polymq_config = '$FIXTURES/shop.yaml'" >> pyproject.toml
          cp -r "$CACHE"/sdks/python-examples/lib/*/site-packages/pytest_asyncio* "$VIRTUAL_ENV"/lib/*/site-packages`,
      },
      'polymq.trace': pytest(`import os, subprocess
from datetime import timedelta
def test_calls(polymq):
    subprocess.run(["node", os.environ["FIXTURES"] + "/shop.mjs", "sqs", "billing"], check=True)
    exec('''BLOCK''')`),
    },
  },
  'docs/kits/java.md': {
    needs: ['javac', 'mvn', '"$CACHE/sdks/kit-scenarios"'],
    setUp: `${IN_CLONE}
      ${FROM_SOURCES}
      export CLASSPATH="classes:$CACHE/sdks/kit-scenarios/*"
      javac -proc:none -d classes -cp "$CACHE/sdks/kit-build/*" kits/java/src/main/java/polymq/testing/*.java`,
    blocks: {
      placesAnOrder: { ...junit('BLOCK'), replace: { 'class OrderTest': 'class OrderTest extends Shop' } },
      SqsClient: junit(`import java.net.URI;
        import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
        import software.amazon.awssdk.regions.Region;
        import software.amazon.awssdk.services.sqs.SqsClient;
        @PolymqTest class OrderTest { @Test void connects(TestBroker mq) { var sqs = BLOCK sqs.listQueues(); } }`),
      'install-file': {
        needs: ['"$CACHE/sdks/maven/org/apache/maven/plugins/maven-install-plugin"'],
        before: `printf '#!/bin/sh\\nexec %s --offline -Dmaven.repo.local=%s "$@"\\n' "$(command -v mvn)" "$CACHE/sdks/maven" > /run/bin/mvn
          chmod +x /run/bin/mvn
          hash -r`,
      },
      'config = ': junit(
        'BLOCK class OrderTest { @Test void starts(TestBroker mq) { mq.waitUntilIdle(channel("sqs.orders")); } }',
      ),
      'mq.trace': junit(`@PolymqTest(configFile = "test/manual/fixtures/shop.yaml")
        class OrderTest { @Test void calls(TestBroker mq) { Shop.run(mq.env(), "sqs kafka kafka billing"); BLOCK } }`),
    },
  },
  'docs/kits/go.md': {
    needs: ['go'],
    setUp: `cp "$FIXTURES/shop_test.go" .
      go mod init shop
      go mod edit -require=polymq.invalid/polymq@v0.0.0 -replace=polymq.invalid/polymq="$CLONE/kits/go"`,
    blocks: {
      'func TestOrder': goTest('import "testing"\nBLOCK'),
      'go mod edit': {
        before: `${IN_CLONE}\nnpm run release -- --node local archive go\ncd scratch`,
        replace: { 'CLONE/': '"$CLONE"/' },
      },
      'polymq.Config(': goTest(`import ("testing"; "polymq.invalid/polymq")
        func TestConfig(t *testing.T) {
          BLOCK
          mq.WaitUntilIdle(t, polymq.Query{Channel: "sqs.orders"})
        }`),
      'mq.Trace': goTest(`import ("encoding/json"; "os"; "testing"; "time"; "polymq.invalid/polymq")
        func TestCalls(t *testing.T) {
          mq := polymq.Start(t, polymq.ConfigFile(os.Getenv("FIXTURES") + "/shop.yaml"))
          run(mq.Env, "sqs billing")
          var order struct{ Total int }
          BLOCK
          if err != nil || order.Total != 12 || len(events) == 0 { t.Fatal(err, order, events, problems) }
        }`),
    },
  },
  'docs/kits/dotnet.md': {
    needs: ['"$CACHE/sdks/dotnet/lib/dotnet/dotnet"'],
    setUp: `${FROM_SOURCES}
      export PATH=$CACHE/sdks/dotnet/lib/dotnet:$PATH DOTNET_ROOT=$CACHE/sdks/dotnet/lib/dotnet
      export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 NuGetAudit=false
      mkdir kit
      cp "$CLONE"/kits/dotnet/*.cs kit
      cp "$CLONE"/test/system/kits/dotnet/*.csproj "$FIXTURES/Shop.cs" .`,
    blocks: {
      PlaceOrder: dotnet('BLOCK'),
      packageSources: {
        before: `${IN_CLONE}\nnpm run release -- --node local dotnet\ncd scratch\nrm -r kit\nunset POLYMQ_KIT_COMMAND`,
        replace: { CLONE: '..' },
        file: 'nuget.config',
        run: 'dotnet add package Polymq.Testing --version "$(polymq --version)"',
      },
      'Output = ': dotnet(
        'var output = Console.Out;\nBLOCK\nawait mq.WaitUntilIdleAsync("servicebus.orders");',
      ),
      'mq.TraceAsync': dotnet(`var file = Environment.GetEnvironmentVariable("FIXTURES") + "/shop.yaml";
        await using var mq = await TestBroker.StartAsync(new() { ConfigFile = file });
        await Run(mq.Env, "service-bus");
        BLOCK`),
      AddExecutable: { notRun: "Aspire's packages are only on nuget.org." },
    },
  },
};
