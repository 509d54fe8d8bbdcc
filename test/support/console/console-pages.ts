import type { Page } from 'playwright-core';

export const DESKTOP = { width: 1360, height: 860 };
export const PHONE = { width: 375, height: 740 };

export interface ConsoleView {
  readonly name: string;
  readonly hash: string;
  /** Matches an element once the view has its data. */
  readonly ready: string;
  /** Matches the button that opens the view's dialog. */
  readonly click?: string;
}

/** Every page of the console, and its main dialogs, with the data of the `Shop`. */
export function consoleViews(failedOrderId: string): readonly ConsoleView[] {
  const deadLetters = '#/sqs-queue/payments-dlq?tab=messages';
  return [
    { name: 'overview', hash: '#/', ready: 'main:has(td):has(.problems a):has(.copyable)' },
    { name: 'topology', hash: '#/topology?view=map', ready: '.node' },
    { name: 'queues', hash: '#/queues', ready: 'td' },
    { name: 'topology-list', hash: '#/topology?view=list', ready: 'td' },
    { name: 'topics', hash: '#/topics', ready: 'td' },
    { name: 'routing', hash: '#/routing', ready: 'td' },
    { name: 'create', hash: '#/queues', click: 'button.primary', ready: 'dialog input' },
    { name: 'queue', hash: '#/sqs-queue/payments', ready: 'canvas' },
    { name: 'exchange', hash: `#/amqp-exchange/${encodeURIComponent('%2F/warehouse')}`, ready: 'canvas' },
    { name: 'send', hash: '#/sns-topic/orders?action=send', ready: '.destinations li' },
    { name: 'messages', hash: '#/sqs-queue/fraud-review?tab=messages', ready: 'td' },
    { name: 'dead-letter-messages', hash: deadLetters, ready: 'td' },
    { name: 'dead-letters', hash: '#/dead-letters', ready: 'td' },
    { name: 'message', hash: deadLetters, click: 'button.preview', ready: 'dialog pre' },
    { name: 'traces', hash: '#/trace?search=payments-dlq', ready: 'td' },
    { name: 'trace-search', hash: '#/trace?problems=true', ready: '.found-outcome' },
    { name: 'trace', hash: `#/trace/${failedOrderId}`, ready: '.timeline' },
    { name: 'captures', hash: '#/captures', ready: 'td' },
    { name: 'live', hash: '#/live', ready: '.empty' },
    { name: 'connections', hash: '#/connections', ready: 'td' },
    { name: 'memory', hash: '#/memory', ready: 'td' },
    { name: 'strict', hash: '#/strict', ready: '.card' },
    { name: 'cluster', hash: '#/cluster', ready: '.empty' },
  ];
}

/** Goes to a view without reloading the console. It passes an empty page, so that nothing of the previous view is left. */
export async function showView(page: Page, { hash, click, ready }: ConsoleView): Promise<void> {
  await page.evaluate("location.hash = '#/none'");
  await page.locator('h1:text("Page not found")').waitFor();
  await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
  if (click !== undefined) await page.locator(click).first().click();
  await page.locator(ready).first().waitFor();
}
