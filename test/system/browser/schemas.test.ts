import axe from 'axe-core';
import { chromium } from 'playwright-core';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ORDER, prefixed, produceTo, register, startWithSchemas } from '../../clients/kafka/schema-rig.ts';
import { urlOf } from '../../support/broker/server.ts';
import { DESKTOP, showView } from '../../support/console/console-pages.ts';
import { program } from '../../support/harness/foreign.ts';

const found = program('chromium');
const PATIENCE = { timeout: 60_000 };

describe.skipIf(found === undefined)('schemas in the console', () => {
  it('lists subjects, compares versions, and sends and shows records with a schema', PATIENCE, async () => {
    const { running, registryUrl } = await startWithSchemas();
    const note = { name: 'note', type: 'string', default: '' };
    await register(registryUrl, 'orders-key', '"string"');
    await register(registryUrl, 'orders-value', ORDER);
    await register(registryUrl, 'orders-value', { ...ORDER, fields: [...ORDER.fields, note] });
    const browser = await chromium.launch({ executablePath: found ?? '', args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: DESKTOP });
    page.setDefaultTimeout(PATIENCE.timeout);
    await page.goto(urlOf(running, 'api'));
    await page.evaluate(axe.source);
    const texts = (selector: string) => expect.poll(() => page.locator(selector).allTextContents(), PATIENCE);

    await page.getByRole('link', { name: 'Schemas' }).click();
    await texts('td[data-title="Latest version"]').toEqual(['1', '2']);
    await page.getByRole('link', { name: 'orders-value' }).click();
    await page.getByLabel('Compare with').selectOption('1');
    await texts('.difference ins').toContain('+       "name": "note",');
    await texts('.difference del').toEqual([]);
    const run =
      "axe.run({ resultTypes: ['violations'], preload: false }).then((result) => result.violations)";
    const violations = await page.evaluate<axe.Result[]>(run);
    expect(violations.filter(({ impact }) => impact === 'serious' || impact === 'critical')).toEqual([]);

    await showView(page, { name: '', hash: '#/kafka-topic/orders?action=send', ready: 'dialog textarea' });
    await expect
      .poll(() => page.getByLabel('Schema', { exact: true }).inputValue(), PATIENCE)
      .toBe('orders-value');
    await page.getByLabel('Key', { exact: true }).fill('shop-7');
    await page.locator('dialog textarea').fill('{"order":"A-101"}');
    await texts('.destinations li').toEqual([expect.stringContaining('total is missing')]);
    await page.locator('dialog textarea').fill('{"order":"A-101","total":12}');
    await page.getByRole('button', { name: 'Send', exact: true }).last().click();
    await page.getByText('Sent 1 message').waitFor();
    await showView(page, {
      name: '',
      hash: '#/kafka-topic/orders?tab=messages',
      click: 'button.preview',
      ready: 'dialog pre',
    });
    await texts('td[data-title="Key"]').toEqual(['shop-7']);
    await texts('td[data-title="Value"]').toEqual([
      'Avro{"order":"A-101","total":12,"state":"NEW","note":""}',
    ]);
    await page.getByRole('dialog').getByRole('link', { name: 'orders-value, version 2' }).waitFor();

    const fields = [{ name: 'ref', type: 'string' }];
    const union = ['Card', 'Refund'].map((name) => ({ type: 'record', name, fields }));
    const { id } = await register(registryUrl, 'payments', union);
    await produceTo(running, { value: prefixed(id, Buffer.from('\x02\x04r1')) });
    await page.reload();
    await page.getByRole('button', { name: '{"ref":"r1"}' }).click();
    await page.getByText(`Type Refund. Schema ${id}: payments, version 1`).waitFor();
    expect(JSON.parse(await page.locator('dialog pre').first().innerText())).toEqual({
      Refund: { ref: 'r1' },
    });
  });
});
