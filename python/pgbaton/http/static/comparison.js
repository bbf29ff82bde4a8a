// A table of figures, each above its value in an earlier period, with filters and sorting.
import { $, button, choose, clock, duration, el, keepRows, many, note, number, searchLink, setText, timeOf, turns, whileLoading } from "./dom.js";
import { askJson, queryOf } from "./gateway.js";

const PAGE = 50;
const ENOUGH = 10; // with fewer jobs, a doubling is chance
const LEAST_SHARE = 0.05;
const share = (errors, completed) => errors / Math.max(1, errors + completed);
const PERIODS = [[300, "last 5 minutes"], [900, "last 15 minutes"], [3600, "last hour"], [21600, "last 6 hours"], [86400, "last day"]];
const EARLIER = [["", "the period before"], [86400, "a day earlier"], [604800, "a week earlier"]];
const ORDERS = [["high", "highest first"], ["low", "lowest first"], ["rise", "largest rise"], ["fall", "largest fall"]];

// Kinds of figure: how one is shown and sorted, how its change is measured, and whether a change means anything.
export const COUNT = { show: number, rank: Number, change: (value, earlier) => value - earlier, isTelling: () => false };
export const GROWTH = { ...COUNT, isTelling: (_, value, earlier) => value - earlier >= ENOUGH };
// More completions are no trouble, and a short history always shows them.
export const DONE = { ...COUNT, isTelling: (_, value, earlier) => value < earlier && earlier >= 2 * ENOUGH };
// Errors count by their share of the attempts, so that more traffic alone marks nothing.
export const ERRORS = {
  ...COUNT,
  isTelling: (row, value, earlier) => value >= ENOUGH && value > earlier
    && share(value, row.completed) >= Math.max(LEAST_SHARE, Math.min(0.5, 2 * share(earlier, row.earlier_completed))),
};
// `floor`: the seconds by which it must have changed.
export const mean = (floor) => ({
  show: duration, rank: Number,
  change: (value, earlier) => Math.max(value, 0.001) / Math.max(earlier, 0.001),
  isTelling: (row, value, earlier) => Math.min(row.completed, row.earlier_completed) >= ENOUGH && Math.abs(value - earlier) >= floor,
});
export const TIME = { show: timeOf, rank: Date.parse, change: (value, earlier) => value - earlier, isTelling: () => false };

const valuesOf = (row, { field }) => [row[field], row[`earlier_${field}`]];

function trend(row, column) {
  const [value, earlier] = valuesOf(row, column);
  if (value === null || earlier === null || !column.kind.isTelling(row, value, earlier)) return null;
  if (value >= 2 * earlier) return el("span", { class: "trend", role: "img", "aria-label": "at least doubled" }, "▲");
  return value <= earlier / 2 ? el("span", { class: "trend", role: "img", "aria-label": "at least halved" }, "▼") : null;
}

// `jobs` is the filter for the row's jobs; a column's `link` narrows it, given the start of the period.
export function figureCell(row, column, jobs, since) {
  const { kind, link, isBad } = column;
  const [value, earlier] = valuesOf(row, column);
  const shown = (one) => (one === null ? ["–"] : [row.is_sampled && kind !== TIME ? "~" : "", kind.show(one)]);
  const figure = link && value > 0 ? searchLink({ ...jobs, ...link(since) }, ...shown(value)) : el("span", {}, ...shown(value));
  return el(
    "td", { class: `number ${value ? (isBad ? "bad" : "") : "zero"}` }, trend(row, column), figure,
    earlier === undefined || kind === TIME || (!earlier && earlier === value) ? null : el("span", { class: "sub" }, " was ", ...shown(earlier)),
  );
}

// Rows without the figure come last in every order.
function sorted(rows, column, order) {
  const { rank, change } = column.kind;
  const keyOf = (row) => {
    const [value, earlier] = valuesOf(row, column);
    const byChange = (order === "rise" || order === "fall") && earlier !== undefined;
    if (value === null || (byChange && earlier === null)) return Number.MAX_VALUE;
    const key = byChange ? change(rank(value), rank(earlier)) : rank(value);
    return order === "low" || order === "fall" ? key : -key;
  };
  return rows.toSorted((one, other) => keyOf(one) - keyOf(other));
}

export const sampledText = (rows) => (rows.some((row) => row.is_sampled) ? "~ marks estimates from a sample of the jobs." : "");

export class Comparison {
  #section;
  #view;
  #found = null;
  #limit = PAGE;
  #turn = turns();

  // `view` has the route's `path`, the `title` of the first column and the other `columns`, and for a row its
  // `name`, its `jobs` as a filter, and optionally a `detail` below the name.
  constructor(section, view) {
    this.#section = section;
    this.#view = view;
    // A click on a heading is a shortcut for the two lists, which also serve keyboards and phones.
    const heading = (field, label, more) => el("th", { scope: "col", "data-field": field, onclick: () => this.#sortBy(field), ...more }, label);
    const headings = [heading("name", view.title), ...view.columns.map(({ field, label }) => heading(field, label, { class: "number" }))];
    section.append(
      this.#tools(), el("p", { class: "legend" }),
      el("table", { class: "comparison empty", "aria-labelledby": `${section.id}-title` }, el("thead", {}, el("tr", {}, ...headings)), el("tbody")),
      el("p", {}, button("", () => this.#draw(this.#limit + 5 * PAGE), undefined, { id: `${section.id}-more`, hidden: true })),
      el("p", { class: "loading" }, "Loading…"), el("p", { class: "nothing", role: "status" }),
    );
    this.#control("period").value = 3600;
    for (const name of ["queue", "period", "earlier"]) this.#control(name).addEventListener("change", () => this.#reload());
    for (const name of ["name", "sort", "order"]) this.#control(name).addEventListener("input", () => this.#draw(PAGE));
  }

  #control(name) {
    return $(`#${this.#section.id}-${name}`);
  }

  #tools() {
    const list = (options, more) => el("select", more, ...options.map(([value, text]) => el("option", { value }, text)));
    const field = (name, label, control) => {
      control.id = `${this.#section.id}-${name}`;
      return el("span", { class: "field" }, el("label", { for: control.id }, label), control);
    };
    const figures = this.#view.columns.map((column) => [column.field, column.label.toLowerCase()]);
    return el(
      "p", { class: "tools stacked" },
      field("queue", "Of queue", list([["", "all queues"]], { class: "queue" })),
      field("name", "Filter by name", el("input", { type: "search", size: 16 })),
      field("period", "Period", list(PERIODS)), field("earlier", "Compare with", list(EARLIER)),
      field("sort", "Sort by", list([["", "activity"], ["name", "name"], ...figures])), field("order", "Order", list(ORDERS)),
      button("Refresh", () => this.#reload()),
    );
  }

  #sortBy(field) {
    const [sort, order] = [this.#control("sort"), this.#control("order")];
    order.value = sort.value === field && order.value === "high" ? "low" : "high";
    sort.value = field;
    this.#draw(PAGE);
  }

  #reload() {
    return whileLoading(this.#section, this.load());
  }

  open(queue, name = "") {
    choose(this.#control("queue"), queue);
    this.#control("name").value = name;
    return this.load();
  }

  // The query is too costly to follow the live data, so it runs only on request.
  async load() {
    const isLast = this.#turn();
    const [queue, period, earlier] = ["queue", "period", "earlier"].map((name) => this.#control(name).value);
    const path = `${this.#view.path}?${queryOf({ queue, period, earlier_by: earlier || period })}`;
    if (this.#found?.path !== path) {
      this.#found = null;
      this.#draw(PAGE);
    }
    const found = await askJson(path).catch((error) => ({ error: error.message }));
    if (!isLast()) return;
    this.#found = { ...found, path, queue };
    this.#draw(this.#limit);
  }

  #draw(limit) {
    this.#limit = limit;
    const { name, columns, title } = this.#view;
    const { rows: all = [], error } = this.#found ?? {};
    const [wanted, sort, order] = ["name", "sort", "order"].map((control) => this.#control(control).value);
    const column = columns.find(({ field }) => field === sort);
    let rows = all.filter((row) => name(row).toLowerCase().includes(wanted.trim().toLowerCase()));
    if (column) rows = sorted(rows, column, order);
    else if (sort === "name") rows.sort((one, other) => name(one).localeCompare(name(other), "en", { numeric: true }));
    this.#control("order").disabled = !column;
    const direction = column ? ({ high: "descending", low: "ascending" }[order] ?? "other") : "ascending";
    for (const cell of $("thead tr", this.#section).cells) cell.ariaSort = cell.dataset.field === sort ? direction : null;
    keepRows($("table", this.#section), rows.slice(0, limit), (row) => row, (row) => this.#makeRow(row));
    this.#control("more").hidden = rows.length <= limit;
    setText(this.#control("more"), `Show more of the ${many(rows.length - limit, `other ${title.toLowerCase()}`)}`);
    setText($(".legend", this.#section), all.length === 0 ? "" : this.#legend());
    const none = all.length === 0 ? "No jobs in either period." : "No name matches.";
    note(this.#section, error ?? (this.#found && rows.length === 0 ? none : ""), error !== undefined);
  }

  #legend() {
    const { rows, at, is_cut: isCut } = this.#found;
    const count = many(rows.length, this.#view.title.toLowerCase());
    return [
      `${isCut ? `Only the busiest ${count}` : count}, as of ${clock(at).slice(11)}.`,
      "▲ and ▼ mark large changes: twice the backlog or errors, half the completions, or twice or half the time. Jobs that retention has removed are not counted.",
      sampledText(rows),
    ].join(" ");
  }

  #makeRow(row) {
    const { name, detail, columns } = this.#view;
    const jobs = { ...(this.#found.queue && { queue: this.#found.queue }), ...this.#view.jobs(row) };
    return el(
      "tr", {}, el("th", { scope: "row" }, searchLink(jobs, name(row)), detail && el("span", { class: "sub" }, detail(row))),
      ...columns.map((column) => figureCell(row, column, jobs, this.#found.since)),
    );
  }
}
