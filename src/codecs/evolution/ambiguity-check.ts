import { equalPlain } from '../values/equality.js';
import type { ConvertedRow } from './from-ids.js';

/** A renamed field in the argument of the step to a version, by its old name. */
interface RenamedField {
  readonly version: number;
  readonly name: string;
}

/** Whether a step gets the later name of a field, given what its source text suggests. See later-names.ts. */
export type ChooseName = (field: RenamedField, byText: boolean) => boolean;

type Migration = (choose: ChooseName) => ConvertedRow;

/** Each trial runs the steps again. */
const TRIALS_MAX = 1024;

/** Finds steps whose source text decides their result, by running them with the other name, too. */
export class AmbiguityCheck {
  readonly #report: (field: RenamedField) => void;
  #trials = 0;

  constructor(report: (field: RenamedField) => void) {
    this.#report = report;
  }

  /** Returns the result for the names that the source text suggests. */
  run(migrate: Migration): ConvertedRow {
    const fields: RenamedField[] = [];
    const result = migrate((field, byText) => {
      if (this.#trials < TRIALS_MAX && !fields.some((one) => equalPlain(one, field))) fields.push(field);
      return byText;
    });
    this.#trials += fields.length;
    for (const field of fields) if (!equalPlain(withOtherName(migrate, field), result.row)) this.#report(field);
    return result;
  }
}

/** Runs the steps with the field's other name. Returns undefined if they fail. */
function withOtherName(migrate: Migration, field: RenamedField): ConvertedRow['row'] | undefined {
  try {
    return migrate((one, byText) => (equalPlain(one, field) ? !byText : byText)).row;
  } catch {
    return undefined;
  }
}
