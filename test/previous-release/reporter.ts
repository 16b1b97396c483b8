import { writeFileSync } from 'node:fs';

import type { Reporter, TestModule } from 'vitest/node';

export interface Outcome {
  readonly name: string;
  readonly hasPassed: boolean;
}

/** Writes outcomes.json. Vitest's JSON reporter omits errors outside tests, so an intended failure would hide them. */
export default class OutcomeReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], errors: readonly { readonly message: string }[]): void {
    const outcomes: Outcome[] = errors.map(({ message }) => ({ name: `unhandled: ${message}`, hasPassed: false }));
    for (const module of modules) {
      const file = module.relativeModuleId;
      if ([module, ...module.children.allSuites()].some((suite) => suite.errors().length > 0))
        outcomes.push({ name: file, hasPassed: false });
      for (const test of module.children.allTests()) {
        const { state } = test.result();
        if (state !== 'skipped') outcomes.push({ name: `${file} > ${test.fullName}`, hasPassed: state === 'passed' });
      }
    }
    writeFileSync('outcomes.json', JSON.stringify(outcomes));
  }
}
