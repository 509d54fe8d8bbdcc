import { expect, it } from 'vitest';
import { javaWith } from '../../support/harness/foreign.ts';
import { KIT_JARS } from '../../support/harness/sdks.ts';
import { installJar } from './java.ts';
import { parseResults } from './scenarios.ts';
import { CAN_RUN, RUN_MS_MAX, useWorkspace } from './workspace.ts';

const createProject = useWorkspace();

it.runIf(CAN_RUN && javaWith(KIT_JARS.build, KIT_JARS.springBoot))(
  "points Spring Boot's Kafka, RabbitMQ and SQS clients at a broker that two test classes share",
  { timeout: RUN_MS_MAX },
  async () => {
    const project = createProject('spring');
    const java = await installJar(project, KIT_JARS.springBoot.jars);
    const command = [...java, 'RunTests', 'shop.ShopTest', 'shop.SharedContextTest'];
    // The application's own AWS client would use the proxy.
    const env = { NO_PROXY: '127.0.0.1' };
    const output = await project.run(command, env);
    expect(output).toMatch(/sent to sqs\.orders at its start.*reset = false/);
    const results = parseResults(output + (await project.run([...java, 'RunTests', 'shop.StartTest'], env)));
    const passed = { passed: true, output: '' };
    expect(Object.fromEntries(results)).toEqual({
      kafka: passed,
      start: passed,
      amqp: passed,
      placeholders: passed,
      assertion: { passed: false, output: expect.stringMatching(/Polymq's trace.*evidence/s) },
    });
  },
);
