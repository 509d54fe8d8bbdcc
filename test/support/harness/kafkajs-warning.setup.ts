// vitest.config.ts loads this before each test file. KafkaJS 2.2.4 gives `setTimeout` a negative delay whenever it is not throttled, which is
// harmless. Node warns of that, and only this one warning is left out.
const MARK = Symbol.for('polymq.test.filters-warnings');

if (!(MARK in process)) {
  const emitWarning = process.emitWarning.bind(process) as (...args: unknown[]) => void;
  const filtered = (...args: unknown[]): void => {
    const isFromKafkaJs =
      args[1] === 'TimeoutNegativeWarning' && /node_modules.kafkajs/.test(new Error().stack ?? '');
    if (!isFromKafkaJs) emitWarning(...args);
  };
  Object.assign(process, { emitWarning: filtered, [MARK]: true });
}
