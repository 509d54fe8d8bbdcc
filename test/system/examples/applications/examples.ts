import { goTest, junit, pytest, vitest, type Runner } from './runners.ts';

/** A change to an application's source, and the test that must then fail. */
export interface Bug {
  readonly right: string;
  readonly wrong: string;
  readonly failingTest: string;
}

export interface Example {
  /** Its folder in examples/testing. */
  readonly name: string;
  readonly runner: Runner;
  readonly testCount: number;
  readonly source: string;
  readonly bugs: readonly Bug[];
}

export const EXAMPLES: readonly Example[] = [
  {
    name: 'asyncio',
    runner: pytest,
    testCount: 4,
    source: 'monitor.py',
    bugs: [
      { right: '> CELSIUS_MAX', wrong: '>= CELSIUS_MAX', failingTest: 'test_ignores_a_cold_freezer' },
      {
        right: 'await asyncio.sleep(RECONNECT_SECONDS)',
        wrong: 'return',
        failingTest: 'test_subscribes_again_after_an_outage',
      },
    ],
  },
  {
    name: 'celery',
    runner: pytest,
    testCount: 3,
    source: 'billing.py',
    bugs: [
      { right: 'cents > 0', wrong: 'cents >= 0', failingTest: 'test_mails_nothing_for_a_free_order' },
      {
        right: '"confirm_publish": True',
        wrong: '',
        failingTest: 'test_retries_when_the_broker_rejects_the_invoice',
      },
    ],
  },
  {
    name: 'spring-boot',
    runner: junit,
    testCount: 4,
    source: 'src/main/java/shipping/Shipping.java',
    bugs: [
      { right: 'shipped.add(order.key());', wrong: '', failingTest: 'shipsADuplicateOnce()' },
      { right: '.join()', wrong: '', failingTest: 'retriesARefusedShipment()' },
    ],
  },
  {
    name: 'go',
    runner: goTest,
    testCount: 4,
    source: 'orders.go',
    bugs: [
      { right: 'charged[order.ID] = true', wrong: '', failingTest: 'TestChargesADuplicateOnce' },
      {
        right: 's.Charge(order); err != nil',
        wrong: 's.Charge(order); false',
        failingTest: 'TestRetriesAFailedPaymentAfter15Minutes',
      },
      { right: 'continue', wrong: 'return', failingTest: 'TestCarriesOnAfterAnOutage' },
    ],
  },
  {
    name: 'node',
    runner: vitest,
    testCount: 3,
    source: 'stock.ts',
    bugs: [
      {
        right: 'await reserve(',
        wrong: 'reserve(',
        failingTest: 'announces nothing for an item that is sold out',
      },
      {
        right: 'message.nack()',
        wrong: 'message.ack()',
        failingTest: 'retries a refused announcement after 10 minutes',
      },
    ],
  },
];
