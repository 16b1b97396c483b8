import { equalPlain } from '../values/equality.js';
import type { ConvertedRow } from './from-ids.js';

/** A renamed field in the input of the migration step to `version`. `name` is the field's old name. */
interface RenamedField {
  readonly version: number;
  readonly name: string;
}

/** Decides whether a step gets a field's new name. `byText` is the guess from its source. See later-names.ts. */
export type ChooseName = (field: RenamedField, byText: boolean) => boolean;

type Migration = (choose: ChooseName) => ConvertedRow;

/** Limits the number of trials, because each one reruns the migration steps. */
const TRIALS_MAX = 1024;

/** Reports steps whose result depends on whether they get a field's old or new name, by running them with both. */
export class AmbiguityCheck {
  readonly #report: (field: RenamedField) => void;
  #trials = 0;

  constructor(report: (field: RenamedField) => void) {
    this.#report = report;
  }

  /** Migrates a row with the field names guessed from the steps' source, and reports ambiguous fields. */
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
