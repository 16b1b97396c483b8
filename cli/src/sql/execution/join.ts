import type { Row } from '../../data/schema.js';
import { compileTest } from './evaluate.js';
import type { Execution } from './execution.js';
import type { JoinPlan, Step } from './join-order.js';

/** Moves to the next combination of rows, which it makes the current ones. False after the last. */
export type Next = () => boolean;

/** Compiles a join. Each call of the result starts it again. */
export function compileJoin({ preconditions, steps, rowSteps }: JoinPlan, execution: Execution): () => Next {
  const isPossible = compileTest(preconditions, execution);
  const starts = steps.map((step) => compileStep(step, rowSteps, execution));
  return () => {
    let isFirst = isPossible();
    const once: Next = () => isFirst && !(isFirst = false);
    return starts.reduce((earlier, start) => start(earlier), once);
  };
}

function compileStep(step: Step, rowSteps: number, execution: Execution): (earlier: Next) => Next {
  const { rows, budget } = execution;
  const { slot, place } = step.source;
  const lookUp = step.access.open();
  const matches = compileTest(step.on ?? [], execution);
  const passes = compileTest(step.filters, execution);
  return (earlier) => {
    let candidates: Iterator<Row> | undefined;
    let needsNulls = false;
    return () => {
      for (;;) {
        if (candidates === undefined) {
          if (!earlier()) return false;
          candidates = lookUp()[Symbol.iterator]();
          needsNulls = step.on !== undefined;
        }
        const candidate = candidates.next();
        if (candidate.done === true) {
          candidates = rows[slot] = undefined;
          if (needsNulls && passes()) return true;
          continue;
        }
        budget.spend(rowSteps, place);
        rows[slot] = candidate.value;
        if (!matches()) continue;
        needsNulls = false;
        if (passes()) return true;
      }
    };
  };
}
