import { equalPlain } from '../../../core/facade.js';
import type { Path } from '../../../query/facade.js';
import { digestOfText, type Described, type WireTable } from '../../protocol/definitions.js';
import { ValueTranslation } from '../../protocol/value-translation.js';
import type { Hidden } from '../access/nested-fields.js';
import type { Row } from '../access/policy.js';
import type { Rights } from '../access/rights.js';
import { definitionsDiffer } from '../http/problems.js';
import { checkDescription } from './read-definitions.js';
import type { ServedDefinition } from './served-definitions.js';

/** A table of a client, and the server's table that it stands for. */
export class TableTranslation {
  /** The client's definition of the table. */
  readonly definition: Described;
  readonly values: ValueTranslation;
  /** Equal for clients that get the same rows. The server computes it, because users share subscriptions by it. */
  readonly key: string;
  readonly #hasSameRows: boolean;
  readonly #version: number | undefined;

  /** @param wire has a description, unless its digest is the server's */
  constructor(
    readonly name: string,
    wire: WireTable,
    readonly served: ServedDefinition,
  ) {
    this.#hasSameRows = wire.digest === served.digest;
    this.#version = wire.version;
    this.definition = this.#hasSameRows ? served.table : checkDescription(name, wire.description!);
    this.key = JSON.stringify([name, served.name, this.#hasSameRows ? '' : digestOfText(wire.description!)]);
    this.values = ValueTranslation.ofRows(this.definition.shape, served.table.shape, {
      formerNamesOf: served.history.formerNamesOf,
      misfit: (path) => definitionsDiffer([name, ...path].join('.')),
    });
  }

  /** True if there is nothing to translate, and nothing to refuse. */
  get isSame(): boolean {
    return this.#hasSameRows && this.name === this.served.name && this.#hasSameVersion;
  }

  /** False if a `migrate` step lies between the two versions, after which the same fields can mean something else. */
  get #hasSameVersion(): boolean {
    const { table, history } = this.served;
    if (this.definition.version !== table.version) return false;
    // Without the option `version`, the client knows only the version that a server has first reported to it.
    return table.version !== undefined || this.#version === undefined || this.#version === history.version;
  }

  /** @throws `ProblemError` if the client can get no row of the table */
  check(): void {
    if (!this.#hasSameVersion || !this.areSameFields(this.definition.primaryKey, this.served.table.primaryKey))
      throw definitionsDiffer(this.name);
  }

  areSameFields(ofClient: readonly string[], ofServer: readonly string[]): boolean {
    const isSame = (name: string, i: number): boolean => this.values.serverNameOf(name) === ofServer[i];
    return ofClient.length === ofServer.length && ofClient.every(isSame);
  }

  /** The client's names of the fields that are hidden from a user. Those that the client lacks are not named. */
  hidden(rights: Rights): Hidden {
    const { fields, nested } = rights.of(this.served.name).hidden;
    return {
      fields: fields.flatMap((name) => this.values.clientNameOf(name) ?? []),
      nested: nested.map((path) => this.values.clientPathOf(path)).filter((path) => path !== undefined),
    };
  }

  /**
   * Returns a function that translates a row without its hidden fields, and throws `ProblemError` if it does not fit.
   *
   * @param select the only fields that the rows have, in the client's names
   */
  translator(rights: Rights, select?: readonly string[]): (row: Row) => Row {
    if (this.#hasSameRows) return (row) => row;
    const { fields, nested } = this.hidden(rights);
    const mayLack = (path: Path): boolean => {
      if (path.length > 1) return nested.some((one) => equalPlain(one, path));
      return select ? !select.includes(path[0]!) : fields.includes(path[0]!);
    };
    return (row) => this.values.translate(row, mayLack) as Row;
  }
}
