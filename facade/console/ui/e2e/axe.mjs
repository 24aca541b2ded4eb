import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const source = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const options = { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'], rules: { 'heading-order': { enabled: true } }, resultTypes: ['violations'] };

/** barriers lists a page's accessibility violations, including horizontal overflow. */
export async function barriers(page) {
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(source);
  // A link that is scrolled halfway under the top bar would count as too small.
  await page.evaluate(() => scrollTo(0, 0));
  // Contrast is measured after fade-ins.
  await page.evaluate(() => Promise.all(document.getAnimations().filter((a) => a.effect.getComputedTiming().endTime !== Infinity).map((a) => a.finished.catch(() => null))));
  const violations = await page.evaluate(async (o) => (await globalThis.axe.run(document, o)).violations, options);
  const found = violations.flatMap((v) => v.nodes.slice(0, 3).map((n) => `${v.id}: ${n.html.slice(0, 160)} ${n.failureSummary?.split('\n')[1] ?? ''}`));
  const overflow = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  return overflow > 1 ? [...found, `the page is ${overflow} px wider than the window`] : found;
}
