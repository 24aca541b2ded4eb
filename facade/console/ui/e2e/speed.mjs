// Speed depends on the machine, so a missed bound fails a test only in "make perf".
import assert from 'node:assert/strict';

/**
 * @param {boolean} met whether the speed bound was met
 * @param {string} measured the measurement, for the report
 */
export function speedBound(met, measured) {
  if (process.env.DMS_PERF === '1') assert.ok(met, measured);
  else if (!met) console.log(`  slow: ${measured}`);
}
