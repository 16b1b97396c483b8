// Runs the nested loops of a plan. Each loop asks the loops around it for their next rows when its own are used up.
//
// When `advance` returns true, the current rows of the join's sources meet all its conditions. The caller must leave
// them as they are until it has finished with the join, and must not run the same join twice at the same time.
import type { Row } from '../../data/schema.js';
import { compileFilter } from './evaluate.js';
import type { Advance, Execution } from './execution.js';
import type { JoinPlan, Loop } from './join-order.js';

/** Compiles a join. Each call of the result starts it again. */
export function compileJoin({ oneTimeFilters, loops, stepsPerRow }: JoinPlan, execution: Execution): () => Advance {
  const passesOneTimeFilters = compileFilter(oneTimeFilters, execution);
  const loopStarters = loops.map((loop) => compileLoop(loop, stepsPerRow, execution));
  return () => {
    let advance = emptyRows(passesOneTimeFilters() ? 1 : 0);
    for (const startLoop of loopStarters) advance = startLoop(advance);
    return advance;
  };
}

/** The input of the outermost loop: rows without columns. One of them is also the input of `select 1`. */
function emptyRows(count: number): Advance {
  let remaining = count;
  return () => {
    if (remaining === 0) return false;
    remaining--;
    return true;
  };
}

function compileLoop(loop: Loop, stepsPerRow: number, execution: Execution): (advanceOuter: Advance) => Advance {
  const { currentRows, budget } = execution;
  const { slot, place } = loop.source;
  const scan = loop.path.compile();
  const matchesOn = compileFilter(loop.on, execution);
  const passesFilters = compileFilter(loop.filters, execution);
  return (advanceOuter) => {
    // The rest of the scan for the current outer rows.
    let candidates: Iterator<Row> | undefined;
    let hasMatch = false;
    return () => {
      for (;;) {
        if (candidates === undefined) {
          if (!advanceOuter()) return false;
          candidates = scan()[Symbol.iterator]();
          hasMatch = false;
        }
        const candidate = candidates.next();
        if (candidate.done === true) {
          candidates = undefined;
          currentRows[slot] = undefined;
          const isNullExtended = loop.isLeftJoin && !hasMatch;
          if (isNullExtended && passesFilters()) return true;
          continue;
        }
        budget.spend(stepsPerRow, place);
        currentRows[slot] = candidate.value;
        if (!matchesOn()) continue;
        hasMatch = true;
        if (passesFilters()) return true;
      }
    };
  };
}
